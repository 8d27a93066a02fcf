/** What a caller without a certificate gets at a plain metrics port, such as the Helm chart's. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG, startEtcd } from "../../src/start/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 60_000;
const TYPE = "/registry/planted.example/widgets/";

for (const host of ["0.0.0.0", "127.0.0.1"])
  test(`a metrics port on ${host} names Kubernetes' types only if it is local, and never a user or the backup`, async () => {
    const folder = scratchFolder();
    const authority = new CertificateAuthority("CA");
    const write = (name: string, content: string): string => {
      writeFileSync(join(folder, name), content);
      return join(folder, name);
    };
    const [server, root] = [authority.issue({ commonName: "planted-user" }), authority.issue({ commonName: "root" })];
    const [certFile, keyFile] = [write("cert", server.cert), write("key", server.key)];
    const trustedCaFile = write("ca", authority.cert);
    const port = await freePort();
    await using etcd = await startEtcd({
      config: {
        clientTls: { ...DEFAULT_SERVER_CONFIG.clientTls, certFile, keyFile, trustedCaFile, clientCertAuth: true },
        listenClientUrls: [hostUrl("https", "127.0.0.1:0")],
        listenMetricsUrls: [hostUrl("http", `${host}:${port}`)],
        ...{ backupUrl: `file://${folder}/planted-archive`, backupIntervalMs: 100, enablePprof: true },
      },
    });
    const tls = { ca: authority.cert, cert: root.cert, key: root.key };
    await using client = new EtcdClient({ endpoints: etcd.clientUrl, tls, timeoutMs: LIMIT_MS });
    for (const key of ["/registry/namespaces/kube-system", `${TYPE}shop/a`]) await client.put(key, "v");
    await client.auth.addUser("root", undefined);
    await client.auth.grantRole("root", "root");
    await client.auth.enable();
    const planted = (page: string): string[] =>
      [TYPE, "planted-archive", "planted-user"].filter((each) => page.includes(each));
    const withCertificate = (): Promise<string> =>
      new Promise((resolve, reject) =>
        get(`${etcd.clientUrl}/metrics`, { ...tls, agent: false }, (page) => resolve(text(page))).on("error", reject),
      );
    await until(async () => planted(await withCertificate()).length === 3, "the client port names all", LIMIT_MS);

    const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    assert.deepEqual(planted(page), host === "0.0.0.0" ? [] : [TYPE]);
    assert.match(page, /^etcd_ts_backup_rival_histories\{history="[^"]+"\} 0$/m);
    for (const path of ["/debug/pprof/heap", "/debug/vars", "/etcd-ts/activity", "/version", "/v3/kv/range"])
      assert.equal((await fetch(`http://127.0.0.1:${port}${path}`)).status, 404, path);
    for (const probe of ["/livez", "/readyz"]) assert.ok((await fetch(`http://127.0.0.1:${port}${probe}`)).ok);
  });
