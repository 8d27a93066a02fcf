/** The commands of the built etcdctl on objects that are encrypted at rest, with and without the API server's file. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { readContents } from "../../../src/apps/doctor/resource-contents.ts";
import { encryptionConfig, sealWith, useTestKeys } from "../../support/encryption.ts";
import { compressed, jsonValue } from "../../support/kubernetes-values.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { servedClient } from "../../support/served-client.ts";

const { etcd, client } = await servedClient();
const folder = scratchFolder();
const KEY = "/registry/secrets/shop/db";
const secret = (password: string): string =>
  jsonValue("Secret/db", { namespace: "shop", labels: { app: "db" } }, { data: { password } });

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

/** Resolves to stdout and stderr, and expects this exit code. */
async function etcdctl(line: string, code = 0): Promise<string> {
  const [status, output] = await new Promise<[unknown, string]>((resolve) => {
    const args = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`, "--command-timeout=60s"];
    execFile(process.execPath, [...args, ...line.split(" ")], (error, stdout, stderr) =>
      resolve([error?.code ?? 0, stdout + stderr]),
    );
  });
  assert.equal(status, code, `${line}: ${output}`);
  return output;
}

const YAML = stringify(encryptionConfig(["secretbox/new", "aesgcm/old", "identity"]));
const KEYS = `--encryption-provider-config=${write("keys.yaml", YAML)}`;
const [sealOld, sealNew] = await Promise.all([sealWith("aesgcm/old"), sealWith("secretbox/new")]);
await client.put("/registry/namespaces/shop", jsonValue("Namespace/shop"));
const { revision } = (await client.put(KEY, sealOld(KEY, compressed(secret("first"))))).header;
await client.put(KEY, sealOld(KEY, secret("second")));
await client.put(KEY, sealNew(KEY, secret("second")));

test("get, history and diff show decrypted objects, and select them by labels", async () => {
  const [kv] = JSON.parse(await etcdctl(`get ${KEY} --rev ${revision} --decode -w json --show-secrets ${KEYS}`)).kvs;
  assert.deepEqual(
    [kv.value.data, kv.compressed, kv.decrypted],
    [{ password: "first" }, true, { provider: "aesgcm:v1", keyName: "old" }],
  );
  assert.match(
    await etcdctl(`history -n shop --selector app=db --show-secrets ${KEYS}`),
    /- {2}password: first\n\+ {2}password: second\n.*only the encryption changed/s,
  );
  assert.match(await etcdctl(`diff ${KEY} --rev ${revision + 1} ${KEYS}`), /0 added, 0 changed/);
});

test("what was decrypted is masked in a pipe, and a file that gets it becomes private", async () => {
  for (const line of [`history ${KEY}`, `diff ${KEY} --rev ${revision} -w json`, `get ${KEY} --decode`]) {
    const output = await etcdctl(`${line} ${KEYS}`);
    assert.match(output, /password.*•/);
    assert.doesNotMatch(output, /first|second/);
  }
  const path = join(folder, "decoded.yaml");
  const get = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${etcd.clientUrl}`, "get", KEY, "--decode", KEYS];
  await promisify(execFile)("sh", ["-c", `umask 022; "$@" >${path}`, "sh", process.execPath, ...get]);
  assert.match(readFileSync(path, "utf8"), /password: second/);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("an export keeps the ciphertext, and masks the contents in its comments", async () => {
  const exported = await etcdctl(`export ${KEY} -w yaml ${KEYS}`);
  assert.match(exported, /# +password: •+\n.*# +name: db/s);
  assert.doesNotMatch(exported, /second/);
  assert.match(await etcdctl(`import ${write("export.yaml", exported)}`), /1 unchanged/);
});

test("doctor reads the kinds of encrypted objects", async (t) => {
  await useTestKeys(t, ["secretbox/new"]);
  const { groups, unreadable } = await readContents(client, "/registry/secrets/");
  assert.deepEqual([groups[0]!.object?.resource, unreadable], ["secrets", undefined]);
  assert.match(await etcdctl(`doctor --encryption-provider-config=${write("empty", "")}`, 1), /kind is not/);
});

test("a file from Windows works, and one that cannot be used is an error", async () => {
  const windows = write("windows.yaml", Buffer.from(`\ufeff${YAML.replaceAll("\n", "\r\n")}`, "utf16le"));
  assert.match(
    await etcdctl(`get ${KEY} --decode --show-secrets --encryption-provider-config=${windows}`),
    /password: second/,
  );
  assert.match(await etcdctl(`watch ${KEY} --decode --encryption-provider-config=${folder}/none`, 1), /no such file/);
  assert.match(await etcdctl(`get ${KEY} ${KEYS}`, 128), /needs --decode/);
});
