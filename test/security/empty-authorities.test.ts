/**
 * An empty CA file (an unfilled secret, a failed download) trusts no certificate. Without a file, the machine's CAs are
 * trusted. Node would use its built-in list in both cases.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createServer } from "node:tls";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../support/test-certificates.ts";

const skip = SKIP_WITHOUT_PROGRAM;

const KNOWN_TO_MACHINE = { SSL_CERT_FILE: "ca.pem" };
const KNOWN_TO_NODE_TOO = { ...KNOWN_TO_MACHINE, NODE_OPTIONS: "--use-openssl-ca" };
const ETCDCTL = join(repository, "dist/cli/etcdctl.js");

/**
 * Whether a program accepts a server certificate from the CA `ca.pem`. It runs in a folder with that file and
 * `empty.pem`.
 */
async function believes(
  program: (url: string) => readonly string[],
  env: NodeJS.ProcessEnv = KNOWN_TO_NODE_TOO,
): Promise<boolean> {
  const cwd = await mkdtemp(join(tmpdir(), "etcd-ts-authorities-"));
  await writeFile(join(cwd, "empty.pem"), "");
  await writeFile(join(cwd, "ca.pem"), CA_CERTIFICATE);
  const server = createServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY, ALPNProtocols: ["h2"] });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const child = spawn(process.execPath, program(url), { cwd, env, stdio: "ignore" });
  const hasTalked = await new Promise<boolean>((resolve) => {
    server.once("tlsClientError", () => resolve(false));
    server.once("secureConnection", (socket) => {
      socket.on("error", () => undefined);
      socket.once("data", () => resolve(true)).once("close", () => resolve(false));
    });
  });
  child.kill("SIGKILL");
  await once(child, "close");
  server.close();
  await rm(cwd, { recursive: true });
  return hasTalked;
}

async function discoveryFlags(): Promise<string[]> {
  const [client, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  return [
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    "--discovery-token=token",
  ];
}

for (const [file, expected] of [
  ["empty.pem", false],
  ["ca.pem", true],
] as const) {
  const verb = expected ? "believes" : "does not believe";

  test(`etcdctl with --cacert=${file} ${verb} a server of a well-known authority`, { skip }, async () => {
    assert.equal(await believes((url) => [ETCDCTL, `--endpoints=${url}`, `--cacert=${file}`, "get", "k"]), expected);
  });

  test(`a member with --discovery-cacert=${file} ${verb} a service of a well-known authority`, { skip }, async () => {
    const flags = [...(await discoveryFlags()), `--discovery-cacert=${file}`];
    assert.equal(await believes((url) => [SERVER_PROGRAM, ...flags, `--discovery-endpoints=${url}`]), expected);
  });
}

for (const [env, expected] of [
  [{}, false],
  [KNOWN_TO_MACHINE, true],
] as const) {
  const what = expected ? "believes an authority of the machine" : "does not believe an unknown authority";

  test(`etcdctl without a flag of TLS ${what}`, { skip }, async () => {
    assert.equal(await believes((url) => [ETCDCTL, `--endpoints=${url}`, "get", "k"], env), expected);
  });

  test(`discovery without a flag of TLS ${what}`, { skip }, async () => {
    const flags = await discoveryFlags();
    assert.equal(await believes((url) => [SERVER_PROGRAM, ...flags, `--discovery-endpoints=${url}`], env), expected);
  });

  test(`the gRPC proxy without a flag of TLS ${what}`, { skip }, async () => {
    // The proxy connects to the cluster to register itself.
    const start = ["grpc-proxy", "start", "--listen-addr=127.0.0.1:0", "--resolver-prefix=p", "--resolver-ttl=60"];
    assert.equal(await believes((url) => [SERVER_PROGRAM, ...start, `--endpoints=${url}`], env), expected);
  });

  test(`the gRPC proxy whose first endpoint is plain ${what} at a later one`, { skip }, async () => {
    const start = ["grpc-proxy", "start", "--listen-addr=127.0.0.1:0", "--resolver-prefix=p", "--resolver-ttl=60"];
    const program = (url: string) => [SERVER_PROGRAM, ...start, `--endpoints=http://127.0.0.1:1,${url}`];
    assert.equal(await believes(program, env), expected);
  });
}
