/**
 * kubeadm runs etcd in a static pod. Our program runs with that pod's exact command, responds to its probes, and
 * accepts kubeadm's client certificates. Needs kubeadm in the PATH.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../support/free-port.ts";
import { enterSandbox, must } from "../deploy/sandbox.ts";
import { missing, mustRun, OUR_ETCD, run, temporaryFolder } from "../reference.ts";

// kubeadm refuses the loopback.
const address = "10.200.0.1";

test("the static pod of kubeadm runs with our program", {
  skip: missing("etcdctl") || enterSandbox("kubeadm"),
  timeout: 120_000,
}, async () => {
  for (const words of [
    "link add eth0 up type bridge",
    `address add ${address}/24 dev eth0`,
    "route add default dev eth0",
  ])
    must(["ip", ...words.split(" ")]);
  const folder = temporaryFolder("kubeadm");
  const certificates = join(folder.path, "pki");
  const manifests = join(folder.path, "manifests");
  mkdirSync(manifests);
  const config = join(folder.path, "config.yaml");
  writeFileSync(
    config,
    `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.3
certificatesDir: ${certificates}
etcd: { local: { dataDir: ${join(folder.path, "data")} } }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: ${address} }
nodeRegistration: { name: node1 }
`,
  );
  const kubeadm = (...phase: string[]): void => {
    const env = { KUBEADM_INIT_DRYRUN_DIR: manifests };
    const { code, stderr } = run(["kubeadm", "init", "phase", ...phase, "--config", config], { env });
    assert.equal(code, 0, stderr);
  };
  for (const name of ["etcd-ca", "etcd-server", "etcd-peer", "etcd-healthcheck-client"]) kubeadm("certs", name);
  kubeadm("etcd", "local", "--dry-run");

  const [clientPort, peerPort, probePort] = [await freePort(), await freePort(), await freePort()];
  const freePorts: Record<string, number> = { 2379: clientPort, 2380: peerPort, 2381: probePort };
  // In one pass: a free port may begin with the digits of a usual one, as 23809 does.
  const pod = readFileSync(join(manifests, "etcd.yaml"), "utf8").replace(
    /:(2379|2380|2381)\b/g,
    (_, usual: string) => `:${freePorts[usual]}`,
  );
  const flags = [...pod.matchAll(/^ {4}- (--\S+)$/gm)].map(([, flag]) => flag!);
  assert.ok(flags.length > 15, pod);
  const probes = new Set([...pod.matchAll(/^ {8}path: (\S+)$/gm)].map(([, path]) => path!));
  assert.deepEqual([...probes], ["/livez", "/readyz"]);

  const [program, ...first] = OUR_ETCD;
  const member = spawn(program!, [...first, ...flags], { stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  member.stderr.on("data", (text: Buffer) => {
    log += text.toString();
  });
  const ended = once(member, "exit");
  try {
    const isReady = (): Promise<boolean> =>
      fetch(`http://127.0.0.1:${probePort}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    while (!(await isReady())) {
      assert.equal(member.exitCode, null, log);
      await delay(50);
    }
    for (const path of probes) assert.ok((await fetch(`http://127.0.0.1:${probePort}${path}`)).ok, path);
    const client = (name: string): string => join(certificates, "etcd", name);
    const health = mustRun(
      "etcdctl",
      `--endpoints=https://${address}:${clientPort}`,
      `--cacert=${client("ca.crt")}`,
      `--cert=${client("healthcheck-client.crt")}`,
      `--key=${client("healthcheck-client.key")}`,
      ...["endpoint", "health"],
    );
    assert.match(health, /is healthy/);
  } finally {
    member.kill();
    await ended;
    folder.remove();
  }
});
