/** Passwords and certificates as people save them, through etcdctl and the client. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { hostUrl } from "../../src/base/go/go-url.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { readPasswordFile } from "../../src/base/io/node/password-file.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { startEtcd } from "../../src/start/index.ts";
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
  test(`a password in ${form} is its whole line, in every place`, { skip }, async (t) => {
    // In UTF-16, Ċ contains the byte of a newline.
    const line = " first Ċ\rsecond ";
    const bytes = save(`${line}\nanother line\n`);
    assert.equal(await etcdctl(bytes, "--user=root:r", "user", "add", user, "--interactive=false"), "0 ");
    assert.deepEqual([await logsIn(user, line), await logsIn(user, "first")], [true, false]);
    assert.match(await etcdctl(bytes, `--user=${user}`, "user", "get", user), /^0 /);
    const file = `${scratchFolder(t)}/password`;
    writeFileSync(file, bytes);
    assert.equal(readPasswordFile(file, Error), line);

    assert.match(await etcdctl(save(" two words\n two words\n"), "--user=root:r", "user", "passwd", user), /^0 /);
    assert.ok(await logsIn(user, " two words"));
  });

test("a login tries one password, which is the one given", { skip }, async () => {
  for (const input of ["r x\n", " r\n"])
    assert.match(await etcdctl(input, "--user=root", "user", "list"), /authentication failed/);
  assert.match(await etcdctl("", "--user=root:r\r", "user", "list"), /authentication failed/);
});

test("an empty password is not stored, nor one that is not text", { skip }, async () => {
  for (const [input, words, reason] of [
    ["", "add unset --interactive=false", "empty password"],
    ["\r\nsecond line\n", "passwd root --interactive=false", "empty password"],
    ["", "add unset:", "empty password"],
    [Buffer.from("s\xe9cret\n", "latin1"), "add unset --interactive=false", "the password is not text in UTF-8"],
    [Buffer.from("secret\n", "utf16le"), "add unset --interactive=false", "the password is not .* byte order mark"],
  ] as const)
    assert.match(await etcdctl(input, "--user=root:r", "user", ...words.split(" ")), RegExp(`^128 Error: ${reason}`));
  await using root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "r" } });
  await assert.rejects(root.auth.addUser("unset", ""), /must not be empty/);
  await assert.rejects(root.auth.changePassword("root", ""), /must not be empty/);
  assert.ok(!(await root.auth.users()).includes("unset"));
});

test("a member warns of a space around root's password, and refuses one that is not text", async (t) => {
  const authRootPasswordFile = `${scratchFolder(t)}/password`;
  const warnings: string[] = [];
  const logger = { ...SILENT_LOGGER, warn: (message: string) => void warnings.push(message) };
  const start = () => startEtcd({ logger, config: { authRootPasswordFile, bcryptCost: 4 } });
  writeFileSync(authRootPasswordFile, "pass \n");
  await (await start()).close();
  assert.match(warnings.join("\n"), /ends with a space/);
  writeFileSync(authRootPasswordFile, "p\xe4ss\n", "latin1");
  await assert.rejects(start(), /--auth-root-password-file: the password is not text/);
});

test("the client takes certificates and keys in every saved form", async (t) => {
  const authority = new CertificateAuthority("the CA");
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  const folder = scratchFolder(t);
  for (const [name, pem] of Object.entries({ cert, key, ca: authority.cert }))
    writeFileSync(`${folder}/${name}`, SAVED_PEM_FORMS["PEM within other text"]!(pem));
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
