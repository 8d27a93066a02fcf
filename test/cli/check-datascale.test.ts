/**
 * Which certificates `etcdctl check datascale` trusts when it fetches metrics. That request does not use its gRPC
 * connection.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { KVService } from "../../src/base/proto/generated/rpc.ts";
import type { GrpcMethod } from "../../src/wire/grpc/server-call.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { echoTransport } from "../support/echo-transport.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";

const known = new CertificateAuthority("known");
const stranger = new CertificateAuthority("stranger");

/**
 * The check's first line against a server that presents a certificate from `signer` after the first call. The server's
 * metrics are empty, which ends the check.
 */
async function firstLine(
  t: TestContext,
  signer: CertificateAuthority,
  flags: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<string> {
  const cwd = scratchFolder(t);
  await writeFile(join(cwd, "known.pem"), known.cert);
  await writeFile(join(cwd, "stranger.pem"), stranger.cert);
  let material = known.issue();
  const range: GrpcMethod = {
    kind: "unary",
    handle: (call) => {
      material = signer.issue();
      call.reply(new Uint8Array(0));
    },
  };
  const { transport, port } = await echoTransport(
    { router: new Map([[KVService.range.path, range]]), http: (exchange) => exchange.respond(200, {}, "") },
    { material: () => material },
  );
  t.after(() => transport.destroy());
  const args = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=https://localhost:${port}`, ...flags];
  return await new Promise((resolve) => {
    execFile(process.execPath, [...args, "check", "datascale"], { cwd, env }, (_error, stdout) =>
      resolve(stdout.split("\n")[0]!),
    );
  });
}

for (const [how, flags, env] of [
  ["the machine's authorities", [], { SSL_CERT_FILE: "known.pem" }],
  ["--cacert", ["--cacert=known.pem"], {}],
] as const) {
  test(`check datascale verifies the metrics endpoint with ${how}, and ignores NODE_EXTRA_CA_CERTS`, {
    skip,
  }, async (t) => {
    const both = { ...env, NODE_EXTRA_CA_CERTS: "stranger.pem" };
    assert.equal(await firstLine(t, known, flags, both), "could not find: process_resident_memory_bytes");
    assert.match(await firstLine(t, stranger, flags, both), /^fetch error: .*certificate/);
  });
}
