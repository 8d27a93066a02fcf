/** Three members behind nginx, set up as docs/guide/applications.md says, with mutual TLS, users and a backup. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { cache } from "../real/programs.ts";
import { eventually } from "../real/reference.ts";
import { freePort } from "../support/free-port.ts";
import { codeBlocks } from "../support/manual.ts";
import { repository } from "../support/repository.ts";

const GUIDE = "docs/guide/applications.md";
export const LIMIT_MS = 180_000;
/** The user of the applications, and the common name of their certificate. */
export const LOGIN = { name: "patroni", password: "secret" } as const;
/**
 * PostgreSQL refuses to run as root. In a user namespace a program has another user ID, and can still read root's
 * cache.
 */
export const UNPRIVILEGED: readonly string[] =
  process.getuid?.() === 0 ? ["unshare", "--user", "--map-user=65534", "--map-group=65534"] : [];

export class BalancedCluster {
  readonly processes: ProcessCluster;
  /** nginx's port. */
  readonly port: number;
  /** The members' TLS ports, for the applications. The drill's own requests go to each member's plain port. */
  readonly #tlsPorts: readonly number[];
  #nginx: ChildProcess | undefined;

  private constructor(port: number, tlsPorts: readonly number[]) {
    this.port = port;
    this.#tlsPorts = tlsPorts;
    this.#nginx = undefined;
    this.processes = ProcessCluster.empty({ flagsOf: (at) => this.#flags(at) });
  }

  static async plan(): Promise<BalancedCluster> {
    const cluster = new BalancedCluster(await freePort(), [await freePort(), await freePort(), await freePort()]);
    for (let i = 0; i < 3; i++) await cluster.processes.plan("ours");
    return cluster;
  }

  path(name: string): string {
    return join(this.processes.folder, name);
  }

  get archive(): string {
    return `file://${this.path("archive")}`;
  }

  #flags(at: number): string[] {
    const settings = [...readFileSync(join(repository, GUIDE), "utf8").matchAll(/^\| `(--\S+)` \|/gm)];
    assert.notEqual(settings.length, 0, `${GUIDE} lists no settings`);
    return [
      ...settings.map(([, flag]) => flag!),
      `--listen-client-urls=${this.processes.members[at]!.url},https://127.0.0.1:${this.#tlsPorts[at]}`,
      `--cert-file=${this.path("server.crt")}`,
      `--key-file=${this.path("server.key")}`,
      `--trusted-ca-file=${this.path("ca.crt")}`,
      "--client-cert-auth",
      `--backup-url=${this.archive}`,
      "--join-user=root",
      `--join-password-file=${this.path("password")}`,
      "--bcrypt-cost=4",
    ];
  }

  async open(): Promise<void> {
    this.#issueCertificates();
    writeFileSync(this.path("password"), LOGIN.password);
    await this.start(...this.processes.members);
    for (const line of [
      `user add root:${LOGIN.password}`,
      "user grant-role root root",
      `user add ${LOGIN.name}:${LOGIN.password}`,
      "role add services",
      "role grant-permission services readwrite /service/ --prefix",
      `user grant-role ${LOGIN.name} services`,
      "auth enable",
    ])
      await this.etcdctl(...line.split(" "));
    await this.#startNginx();
  }

  /** Uses the guide's commands, because Patroni's Python verifies certificates more strictly than Go and Node do. */
  #issueCertificates(): void {
    const [, keys] = codeBlocks("docs/guide/cluster.md", { language: "sh", heading: "Create the keys" });
    const script = [
      // The drill's backup is not encrypted.
      "touch backup-key.pub",
      keys,
      "issue ca server server IP:127.0.0.1",
      `issue ca ${LOGIN.name} ${LOGIN.name}`,
    ];
    execFileSync("bash", ["-ec", script.join("\n")], { cwd: this.processes.folder, stdio: "pipe" });
  }

  async #startNginx(): Promise<void> {
    const prefix = cache("applications");
    const [block] = codeBlocks(GUIDE, { language: "nginx" });
    const balancer = block!.replace(
      /10\.0\.0\.(\d):2379/g,
      (_, n) => `127.0.0.1:${this.#tlsPorts[n - 1] ?? this.port}`,
    );
    const head = `load_module ${prefix}/lib/nginx/modules/ngx_stream_module.so;
      daemon off; master_process off; pid nginx.pid; error_log nginx.log; events {}`;
    writeFileSync(this.path("nginx.conf"), `${head}\n${balancer}`);
    const [program, ...args] = [...UNPRIVILEGED, join(prefix, "sbin/nginx"), "-p", this.processes.folder];
    this.#nginx = spawn(program!, [...args, "-c", "nginx.conf", "-e", "nginx.log"], { stdio: "inherit" });
    await eventually("nginx passes a write on", () => this.writeThroughNginx().then(() => true));
  }

  /** Starts members, always with the same flags. Resolves when all are ready. */
  async start(...members: ProcessMember[]): Promise<void> {
    for (const member of members) this.processes.spawn(member, "new");
    for (const { name, url } of this.processes.members) {
      const isReady = async () => (await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(3000) })).ok || undefined;
      await eventually(`${name} is ready`, isReady, LIMIT_MS);
    }
  }

  async wipe(...members: ProcessMember[]): Promise<void> {
    await Promise.all(members.map((member) => this.processes.stop(member, "SIGKILL")));
    for (const { dataDir } of members) rmSync(dataDir, { recursive: true });
  }

  leader(): Promise<ProcessMember> {
    return eventually("a leader", async () => {
      for (const member of this.processes.running)
        if (/^etcd_server_is_leader 1$/m.test(await (await fetch(`${member.url}/metrics`)).text())) return member;
      return undefined;
    });
  }

  etcdctl(...args: string[]): Promise<string> {
    const flags = [`--endpoints=${this.processes.endpoints[0]}`, "--dial-timeout=20s", "--command-timeout=20s"];
    return run("etcdctl", [...flags, `--user=root:${LOGIN.password}`, ...args]);
  }

  /** A login and a put, each on a new connection, without a retry. */
  async writeThroughNginx(): Promise<void> {
    const { token } = await this.#post("auth/authenticate", LOGIN, {});
    await this.#post("kv/put", { key: btoa("/service/probe") }, { authorization: token! });
  }

  async #post(path: string, body: object, headers: Record<string, string>): Promise<Record<string, string>> {
    const [ca, cert, key] = ["ca.crt", `${LOGIN.name}.crt`, `${LOGIN.name}.key`].map((name) =>
      readFileSync(this.path(name)),
    );
    const options = { method: "POST", headers, ca, cert, key, agent: false, signal: AbortSignal.timeout(5000) };
    const sent = request(`https://127.0.0.1:${this.port}/v3/${path}`, options).end(JSON.stringify(body));
    const [response] = await once(sent, "response");
    const content = await text(response);
    assert.equal(response.statusCode, 200, content);
    return JSON.parse(content);
  }

  /** Restores the first member with this etcdutl command, and pastes the lines that it prints for the others. */
  async restore(...command: string[]): Promise<void> {
    const [{ name, dataDir }, ...others] = this.processes.members as [ProcessMember, ...ProcessMember[]];
    const output = await run("etcdutl", [...command, `--member=${name}`, `--data-dir=${dataDir}`]);
    const lines = output.split("\n").filter((line) => /^ +etcdutl .*--member/.test(line));
    assert.equal(lines.length, others.length, output);
    const script = ['etcdutl() { "$NODE" "$ETCDUTL" "$@"; }', ...lines].join("\n");
    const env = { ...process.env, NODE: process.execPath, ETCDUTL: join(repository, "dist/cli/etcdutl.js") };
    await promisify(execFile)("sh", ["-ec", script], { env });
  }

  async close(): Promise<void> {
    if (this.#nginx?.kill("SIGKILL")) await once(this.#nginx, "exit");
    await this.processes.close();
  }
}

async function run(program: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [join(repository, `dist/cli/${program}.js`), ...args])).stdout;
}
