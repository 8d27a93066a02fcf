/**
 * An API server, a controller manager and optionally a scheduler of Kubernetes as child processes on a given etcd, and
 * kubectl to talk to them.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../support/free-port.ts";
import { extended } from "../../support/variants.ts";
import { absent, missing, type RunResult, reference, run } from "../reference.ts";

const TOKEN = "admin-token";
const READY_MS = 120_000;
const SHORT_LEASE = ["lease-duration=4s", "renew-deadline=3s", "retry-period=500ms"].map(
  (each) => `--leader-elect-${each}`,
);

/** 1.34 is in the PATH. 1.38 is one program that acts as the component it is started as. Both use kubectl 1.34. */
export type KubernetesVersion = "1.34" | "1.38";

/** Value for a test's `skip` option: false when a control plane of that version can start, else the reason. */
export function missingKubernetes(version: KubernetesVersion): false | string {
  if (version === "1.34") return absent("kube-apiserver", "kube-controller-manager", "kubectl");
  return missing("kubernetes-1.38") || absent("kubectl");
}

/** Declares a test for the newest version, and in the extended run for 1.34 too. */
export function testEachKubernetes(
  name: string,
  options: { readonly skip?: false | string; readonly timeout: number },
  body: (version: KubernetesVersion, t: TestContext) => Promise<void>,
): void {
  for (const version of [...extended("1.34"), "1.38"] as const) {
    const skip = missingKubernetes(version) || (options.skip ?? false);
    test(`${name} (Kubernetes ${version})`, { ...options, skip }, (t) => body(version, t));
  }
}

export interface ControlPlaneOptions {
  /** Default: 1.34. */
  readonly version?: KubernetesVersion;
  /** Where keys, certificates and logs go. */
  readonly folder: string;
  /** Client URLs of etcd. */
  readonly etcdServers: readonly string[];
  /** Of the API server. Default: a free one. */
  readonly port?: number;
  /** Further flags of the API server. */
  readonly args?: readonly string[];
  /** Further flags of the controller manager. */
  readonly controllerArgs?: readonly string[];
  /** The controller manager exits when it cannot write for a while. */
  readonly withoutControllers?: boolean;
  /** Without a lease to renew, the controller manager outlives a long outage. */
  readonly withoutLeaderElection?: boolean;
  /** So many controller managers with a short Lease, each of which starts again when it exits, as under a kubelet. */
  readonly supervisedControllers?: number;
  /** Only in version 1.34. */
  readonly withScheduler?: boolean;
}

export class ControlPlane {
  readonly #folder: string;
  readonly #port: number;
  readonly #version: KubernetesVersion;
  readonly #children: ChildProcess[];
  #isClosed = false;

  private constructor(folder: string, port: number, version: KubernetesVersion) {
    this.#folder = folder;
    this.#port = port;
    this.#version = version;
    this.#children = [];
  }

  /** Resolves when the API server says that it is ready and the controllers run. */
  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const { folder } = options;
    mkdirSync(folder, { recursive: true });
    const plane = new ControlPlane(folder, options.port ?? (await freePort()), options.version ?? "1.34");
    const { privateKey, publicKey } = generateKeyPairSync("rsa", {
      modulusLength: 2048,
      publicKeyEncoding: { type: "spki", format: "pem" },
      privateKeyEncoding: { type: "pkcs8", format: "pem" },
    });
    writeFileSync(join(folder, "accounts.key"), privateKey);
    writeFileSync(join(folder, "accounts.pub"), publicKey);
    writeFileSync(join(folder, "tokens.csv"), `${TOKEN},admin,admin,system:masters\n`);
    plane.#start("kube-apiserver", [
      `--etcd-servers=${options.etcdServers.join(",")}`,
      `--secure-port=${plane.#port}`,
      "--bind-address=127.0.0.1",
      "--advertise-address=127.0.0.1",
      // 1.38 refuses to publish a loopback address as the endpoint of its service.
      ...(plane.#version === "1.34" ? [] : ["--endpoint-reconciler-type=none"]),
      `--cert-dir=${folder}`,
      "--service-cluster-ip-range=10.96.0.0/24",
      "--service-account-issuer=https://kubernetes.default.svc",
      `--service-account-key-file=${join(folder, "accounts.pub")}`,
      `--service-account-signing-key-file=${join(folder, "accounts.key")}`,
      `--token-auth-file=${join(folder, "tokens.csv")}`,
      "--authorization-mode=RBAC",
      ...(options.args ?? []),
    ]);
    try {
      await plane.until("the API server is ready", ["get", "--raw", "/readyz"], (text) => text === "ok");
    } catch (error) {
      await plane.close();
      throw error;
    }
    if (options.withoutControllers === true) return plane;
    const config = plane.kubeconfig;
    writeFileSync(
      config,
      JSON.stringify({
        apiVersion: "v1",
        kind: "Config",
        clusters: [
          { name: "c", cluster: { server: `https://127.0.0.1:${plane.#port}`, "insecure-skip-tls-verify": true } },
        ],
        users: [{ name: "u", user: { token: TOKEN } }],
        contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
        "current-context": "x",
      }),
    );
    const controllerArgs = [
      `--kubeconfig=${config}`,
      `--service-account-private-key-file=${join(folder, "accounts.key")}`,
      "--use-service-account-credentials=false",
      `--leader-elect=${options.withoutLeaderElection !== true}`,
      "--bind-address=127.0.0.1",
      `--cert-dir=${join(folder, "controllers")}`,
      `--flex-volume-plugin-dir=${join(folder, "plugins")}`,
      ...(options.controllerArgs ?? []),
    ];
    if (options.supervisedControllers === undefined)
      plane.#start("kube-controller-manager", [`--secure-port=${await freePort()}`, ...controllerArgs]);
    for (let i = 0; i < (options.supervisedControllers ?? 0); i++)
      plane.#supervise([...SHORT_LEASE, ...controllerArgs]);
    if (options.withScheduler === true) plane.#start("kube-scheduler", [`--kubeconfig=${config}`, "--secure-port=0"]);
    return plane;
  }

  /** The path of an administrator's kubeconfig. It exists only if the controllers run. */
  get kubeconfig(): string {
    return join(this.#folder, "controllers.yaml");
  }

  #start(program: string, args: readonly string[]): void {
    const log = openSync(join(this.#folder, `${program}.log`), "a");
    const path = this.#version === "1.34" ? program : reference("kubernetes-1.38");
    if (path === undefined) throw new Error("Kubernetes 1.38 is not built: npm run setup:real -- kubernetes-1.38");
    this.#children.push(spawn(path, args, { argv0: program, stdio: ["ignore", log, log] }));
  }

  #supervise(args: readonly string[]): void {
    this.#start("kube-controller-manager", ["--secure-port=0", ...args]);
    const child = this.#children.at(-1)!;
    child.on("exit", (_code, signal) => {
      if (signal !== null || this.#isClosed) return;
      this.#children.splice(this.#children.indexOf(child), 1);
      this.#supervise(args);
    });
  }

  /** The programs that have exited. A controller manager or a scheduler does when it loses its leadership. */
  get exited(): string[] {
    return this.#children.filter((child) => child.exitCode !== null).map((child) => child.spawnargs[0]!);
  }

  /** Lines of a program's log that a pattern matches. */
  logged(program: "kube-apiserver" | "kube-controller-manager", pattern: RegExp): string[] {
    const text = readFileSync(join(this.#folder, `${program}.log`), "utf8");
    return text.split("\n").filter((line) => pattern.test(line));
  }

  kubectl(args: readonly string[], input?: string): RunResult {
    const to = [`--server=https://127.0.0.1:${this.#port}`, `--token=${TOKEN}`, "--insecure-skip-tls-verify"];
    const env = { KUBECONFIG: "/dev/null", HOME: this.#folder };
    return run(["kubectl", ...to, "--request-timeout=30s", ...args], {
      env,
      ...(input === undefined ? {} : { input }),
    });
  }

  helmFlags(): string[] {
    return [
      `--kube-apiserver=https://127.0.0.1:${this.#port}`,
      `--kube-token=${TOKEN}`,
      "--kube-insecure-skip-tls-verify",
    ];
  }

  /** Output of a kubectl that has to succeed. */
  must(args: readonly string[], input?: string): string {
    const { code, stdout, stderr } = this.kubectl(args, input);
    if (code !== 0) throw new Error(`kubectl ${args.join(" ")} ended with ${code}: ${stderr}`);
    return stdout;
  }

  /** Asks again and again until the answer is as wanted, and gives it. */
  async until(what: string, args: readonly string[], isThere: (stdout: string) => boolean): Promise<string> {
    for (const deadline = Date.now() + READY_MS; ;) {
      const { code, stdout, stderr } = this.kubectl(args);
      if (code === 0 && isThere(stdout)) return stdout;
      const dead = this.#children.find((child) => child.exitCode !== null);
      if (dead !== undefined || Date.now() > deadline)
        throw new Error(
          `not so: ${what}. ${stdout}${stderr}\n${this.logged("kube-apiserver", /^[EF]/).slice(-5).join("\n")}`,
        );
      await delay(300);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const child of this.#children.reverse()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const ended = once(child, "exit");
      child.kill("SIGKILL");
      await ended;
    }
  }
}
