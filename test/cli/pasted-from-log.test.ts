/** The commands in a member's log work when they are pasted unedited. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join, relative } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { shellCommand } from "../../src/base/text/shell-quote.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { ownEtcdctlWords } from "../../src/recovery/login/printed-commands.ts";
import { DEFAULT_SERVER_CONFIG, startEtcd } from "../../src/start/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";

for (const name of ["tls", "with space"])
  test(`etcdctl runs in another directory, beside exported variables (files in "${name}")`, { skip }, async (t) => {
    const folder = scratchFolder(t);
    const files = join(folder, name);
    mkdirSync(files);
    const authority = new CertificateAuthority("CA");
    const { cert, key } = authority.issue();
    const write = (file: string, text: string): string => {
      writeFileSync(join(files, file), text);
      return relative(process.cwd(), join(files, file));
    };
    const paths = {
      certFile: write("cert", cert),
      keyFile: write("key", key),
      trustedCaFile: write("ca", authority.cert),
    };
    const urls = [hostUrl("https", `127.0.0.1:${await freePort()}`)];
    const clientTls = { ...DEFAULT_SERVER_CONFIG.clientTls, ...paths };
    const config = { clientTls, listenClientUrls: urls, advertiseClientUrls: urls };
    await using _etcd = await startEtcd({ config });
    const program = shellCommand([process.execPath, join(repository, "dist/cli/etcdctl.js")]);
    writeFileSync(join(folder, "etcdctl"), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
    const words = ownEtcdctlWords({ ...DEFAULT_SERVER_CONFIG, ...config } as unknown as MemberConfig, {
      needsLogin: false,
    });
    const env = {
      PATH: `${folder}:${process.env.PATH}`,
      ETCDCTL_ENDPOINTS: `http://127.0.0.1:${await freePort()}`,
      ...{ ETCDCTL_CACERT: "other", ETCDCTL_CERT: "other", ETCDCTL_KEY: "other" },
      ...{ ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" },
    };
    const command = shellCommand([...words, "put", "key", "value"]);
    assert.equal((await promisify(execFile)("sh", ["-c", command], { cwd: files, env })).stdout, "OK\n");
  });

test("recover outlasts the lock and the port of a member that fails to start", async (t) => {
  const dataDir = join(scratchFolder(t), "data");
  const port = await freePort();
  const urls = [hostUrl("http", `127.0.0.1:${port}`)];
  const peers = { listenPeerUrls: urls, advertisePeerUrls: urls, initialCluster: `default=${urls[0]!.text}` };
  await (await startEtcd({ config: { dataDir, ...peers } })).close();
  // The first attempt of each command finds the port in use.
  const starting = createServer((socket) => {
    socket.destroy();
    starting.close();
  });
  await once(starting.listen(port, "127.0.0.1"), "listening");
  t.after(() => starting.close());
  const file = await new NodeFileSystem().open(`${dataDir}/member/snap/db`, "read");
  await file.close();
  t.mock.method(Object.getPrototypeOf(file), "lock", async () => false, { times: 1 });
  const { code, stderr } = await etcdutl("recover", dataDir, "--member=default", `--data-dir=${dataDir}`, "--yes");
  assert.deepEqual([code, starting.listening], [0, false], stderr);
});
