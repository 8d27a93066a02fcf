import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG, startEtcd } from "../../src/start/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { http1 } from "../support/http-client.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 120_000;

async function read(url: string): Promise<string> {
  return (await http1(`${url}/v3/kv/range`, { body: '{"key":"AA==","range_end":"AA=="}' })).body;
}

test("a standby without a login closes when its source enables authentication, and reopens with one", async (t) => {
  const folder = scratchFolder(t);
  await using source = await startEtcd({ config: { bcryptCost: 4 } });
  await using client = new EtcdClient({ endpoints: source.clientUrl, timeoutMs: LIMIT_MS });
  await client.put("/tenant/secret/key", "value");
  const config = { follow: [source.clientUrl], dataDir: `${folder}/standby` };
  {
    await using standby = await startEtcd({ config });
    assert.match(await read(standby.clientUrl), /"kvs"/);
    await client.auth.addUser("root", "secret");
    await client.auth.grantRole("root", "root");
    await client.auth.enable();
    await until(async () => /needs --join-user/.test(await read(standby.clientUrl)), "it closes", LIMIT_MS);
    assert.doesNotMatch((await http1(`${standby.clientUrl}/metrics`)).body, /tenant/);
    assert.equal((await http1(`${standby.clientUrl}/health`)).status, 503);
  }
  // No source responds there, so only the standby's record can keep it closed.
  const alone = { ...config, follow: [`http://127.0.0.1:${await freePort()}`] };
  {
    await using standby = await startEtcd({ config: alone });
    assert.match(await read(standby.clientUrl), /needs --join-user.*--follow-forget-protection/);
  }
  {
    await using standby = await startEtcd({ config: { ...alone, followForgetProtection: true } });
    assert.match(await read(standby.clientUrl), /"kvs"/);
  }
  writeFileSync(`${folder}/password`, "secret");
  await using standby = await startEtcd({
    config: { ...config, joinUser: "root", joinPasswordFile: `${folder}/password` },
  });
  await until(async () => /user name is empty/.test(await read(standby.clientUrl)), "it has the users", LIMIT_MS);
  await using root = new EtcdClient({ endpoints: standby.clientUrl, auth: { username: "root", password: "secret" } });
  assert.equal((await root.get("/tenant/secret/key"))?.value, "value");
});

test("a standby that is restarted with less TLS stays closed until a source admits it that way", async (t) => {
  const folder = scratchFolder(t);
  const authority = new CertificateAuthority("clients");
  const { cert, key } = authority.issue({ commonName: "server" });
  const files = { certFile: `${folder}/cert`, keyFile: `${folder}/key`, trustedCaFile: `${folder}/ca` };
  writeFileSync(files.certFile, cert);
  writeFileSync(files.keyFile, key);
  writeFileSync(files.trustedCaFile, authority.cert);
  const clientTls = { ...DEFAULT_SERVER_CONFIG.clientTls, ...files, clientCertAuth: true };
  const secure = hostUrl("https", `127.0.0.1:${await freePort()}`);
  const local = hostUrl("http", `127.0.0.1:${await freePort()}`);
  await using _source = await startEtcd({ config: { clientTls, listenClientUrls: [secure, local] } });
  await using client = new EtcdClient({ endpoints: local.text, timeoutMs: LIMIT_MS });
  await client.put("/tenant/secret/key", "value");
  const config = { follow: [secure.text], dataDir: `${folder}/standby` };
  const listenClientUrls = [hostUrl("https", "127.0.0.1:0")];
  await (await startEtcd({ config: { ...config, clientTls, listenClientUrls } })).close();
  {
    await using standby = await startEtcd({ config });
    assert.match(await read(standby.clientUrl), /was better protected/);
    assert.doesNotMatch((await http1(`${standby.clientUrl}/metrics`)).body, /tenant/);
  }
  await using standby = await startEtcd({ config: { ...config, follow: [local.text] } });
  await until(async () => /"kvs"/.test(await read(standby.clientUrl)), "it opens", LIMIT_MS);
});
