/** Passwords and certificates as people save them, through etcdctl and the client. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { SILENT_LOGGER } from "../../src/io/logger.ts";
import { readPasswordFile } from "../../src/io/node/password-file.ts";
import { logInWithAny } from "../../src/net/transport/client/password-login.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/server/config/default-config.ts";
import { startEtcd } from "../../src/server/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { SAVED_PEM_FORMS, SAVED_TEXT_FORMS } from "../support/saved-forms.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";

const etcd = await startEtcd({ config: { bcryptCost: 4 } });
after(() => etcd.close());
{
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.auth.addUser("root", "r");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
}

/** Resolves to the exit code, a space and stderr. */
function etcdctl(input: Uint8Array | string, ...args: string[]): Promise<string> {
  const flags = [`--endpoints=${etcd.clientUrl}`, "--dial-timeout=30s", "--command-timeout=30s"];
  return new Promise((resolve) => {
    const words = [`${repository}/dist/cli/etcdctl.js`, ...flags, ...args];
    execFile(process.execPath, words, (error, _out, err) => resolve(`${error?.code ?? 0} ${err}`)).stdin!.end(input);
  });
}

async function logsIn(username: string, password: string): Promise<boolean> {
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username, password } });
  return await client.auth.rolesOfUser(username).then(
    () => true,
    () => false,
  );
}

for (const [user, [form, save]] of Object.entries(Object.entries(SAVED_TEXT_FORMS)))
  test(`user add says what it stores of ${form}, and the same file logs in`, { skip }, async (t) => {
    const bytes = save("first second\n");
    const hasMark = bytes[0] === 0xef;
    const stored = hasMark ? "\ufefffirst" : "first";
    const added = await etcdctl(bytes, "--user=root:r", "user", "add", user, "--interactive=false");
    assert.match(added, /^0 Warning: only the first word/);
    assert.equal(added.includes("byte order mark"), hasMark);
    assert.ok(await logsIn(user, stored));
    assert.match(await etcdctl(bytes, `--user=${user}`, "user", "get", user), /^0 /);
    const file = `${scratchFolder(t)}/password`;
    writeFileSync(file, bytes);
    const passwords = readPasswordFile(file, (reason) => new Error(reason));
    assert.equal(passwords[0], "first second");
    assert.ok(passwords.includes(stored));

    // The step that the warning names. The code units of Ċ have the byte of a newline.
    const twice = save("two Ċ words\ntwo Ċ words\n");
    assert.doesNotMatch(await etcdctl(twice, "--user=root:r", "user", "passwd", user), /Warning|Error/);
    assert.ok(await logsIn(user, "two Ċ words"));
  });

test("a login tolerates a byte order mark and a carriage return, but not a wrong password", { skip }, async () => {
  assert.match(await etcdctl("\ufeffr\r\n", "--user=root", "du"), /^0 /);
  assert.match(await etcdctl("", "--user=root:\ufeffr\r", "user", "list"), /^0 /);
  assert.match(await etcdctl("", "--user=root:r x", "user", "list"), /authentication failed/);
  assert.match(await etcdctl("x r\n", "--user=root", "user", "list"), /authentication failed/);
});

test("a file in Latin-1 logs in, and so does one in UTF-16 that etcd's etcdctl has stored", { skip }, async () => {
  const latin1 = Buffer.from("s\xe9cret\n", "latin1");
  assert.match(await etcdctl(latin1, "--user=root:r", "user", "add", "latin", "--interactive=false"), /^0 .*not UTF-8/);
  assert.ok(await logsIn("latin", "s\ufffdcret"));
  assert.match(await etcdctl(latin1, "--user=latin", "user", "get", "latin"), /^0 /);

  await using root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "r" } });
  await root.auth.addUser("wide", "\ufffd\ufffda\0b\0");
  assert.match(await etcdctl(Buffer.from("\ufeffab\r\n", "utf16le"), "--user=wide", "user", "get", "wide"), /^0 /);
});

test("a member warns of a root password that differs from what an editor shows", async (t) => {
  const authRootPasswordFile = `${scratchFolder(t)}/password`;
  writeFileSync(authRootPasswordFile, "p\xe4ss \n", "latin1");
  const warnings: string[] = [];
  const logger = { ...SILENT_LOGGER, warn: (message: string) => void warnings.push(message) };
  await (await startEtcd({ logger, config: { authRootPasswordFile, bcryptCost: 4 } })).close();
  assert.match(warnings.join("\n"), /ends with a space.*\n.*is not UTF-8/);
});

test("a login tries no other password after a failure of another kind", async () => {
  const tried: string[] = [];
  const logIn = (password: string): Promise<void> => Promise.reject(new Error(String(tried.push(password))));
  await assert.rejects(logInWithAny(["a", "b"], logIn, () => false));
  assert.deepEqual(tried, ["a"]);
});

test("the client takes certificates and keys in every saved form", async (t) => {
  const authority = new CertificateAuthority("the CA");
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  const folder = scratchFolder(t);
  for (const [name, pem] of Object.entries({ cert, key, ca: authority.cert }))
    writeFileSync(`${folder}/${name}`, SAVED_PEM_FORMS["DER"]!(pem));
  const files = { certFile: `${folder}/cert`, keyFile: `${folder}/key`, trustedCaFile: `${folder}/ca` };
  const clientTls = { ...DEFAULT_SERVER_CONFIG.clientTls, ...files, clientCertAuth: true };
  const listenClientUrls = [hostUrl("https", `127.0.0.1:${await freePort()}`)];
  await using secure = await startEtcd({ config: { clientTls, listenClientUrls } });
  for (const [form, save] of Object.entries(SAVED_PEM_FORMS)) {
    const tls = { ca: [save(authority.cert)], cert: save(cert), key: save(key) };
    await using client = new EtcdClient({ endpoints: secure.clientUrl, tls, attemptsMax: 1 });
    await assert.doesNotReject(client.put("form", form), form);
  }
});
