/**
 * Tokens and password hashes are interchangeable with real etcd: each accepts a JWT that the other signed, and etcd
 * accepts our bcrypt hashes. Needs the reference etcd.
 */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeRandom } from "../../src/base/io/node/random.ts";
import { BCRYPT, PasswordHasher } from "../../src/etcd/api/services/auth/password-hasher.ts";
import { createTokenProvider } from "../../src/etcd/api/services/auth/token-options.ts";
import type { TokenProvider } from "../../src/etcd/api/services/auth/token-provider.ts";
import type { AuthInfo } from "../../src/etcd/state/auth/auth-info.ts";
import { type Member, missing, reference, startMember, temporaryFolder } from "./reference.ts";

const skip = missing("etcd");
const folder = temporaryFolder("auth");
const keyFile = (name: string) => join(folder.path, name);
const options = `jwt,sign-method=ES256,pub-key=${keyFile("key.pub")},priv-key=${keyFile("key.pem")},ttl=5m`;
let member: Member | undefined;
let tokens: TokenProvider;

async function post(path: string, body: unknown, token?: string): Promise<{ [name: string]: unknown }> {
  const headers: Record<string, string> = token === undefined ? {} : { authorization: token };
  const response = await fetch(`http://${member!.endpoint}${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    headers,
  });
  return (await response.json()) as { [name: string]: unknown };
}

before(async () => {
  if (skip) return;
  const pair = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(keyFile("key.pub"), pair.publicKey.export({ type: "spki", format: "pem" }));
  writeFileSync(keyFile("key.pem"), pair.privateKey.export({ type: "sec1", format: "pem" }));
  tokens = await createTokenProvider({
    text: options,
    simpleTtlMs: 0,
    clock: new NodeClock(),
    random: new NodeRandom(),
    logger: SILENT_LOGGER,
    appliedIndex: { applied: 0, whenApplied: () => () => undefined },
    readFile: async (path) => readFileSync(path),
  });
  const args = [`--auth-token=${options}`, "--bcrypt-cost=4"];
  member = await startMember({ command: [reference("etcd")!], dataDir: join(folder.path, "data"), args });
  await post("/v3/auth/user/add", { name: "root", password: "rootpw" });
  await post("/v3/auth/role/add", { name: "root" });
  await post("/v3/auth/user/grant", { user: "root", role: "root" });
  await post("/v3/auth/user/add", { name: "alice", password: "first" });
  await post("/v3/auth/enable", {});
});

after(async () => {
  await member?.stop();
  folder.remove();
});

const login = async (name: string, password: string) => (await post("/v3/auth/authenticate", { name, password })).token;

test("a JWT that etcd signed is verified here", { skip }, async () => {
  const token = await login("root", "rootpw");
  assert.equal(typeof token, "string");
  const info = await new Promise<AuthInfo | undefined>((resolve) => tokens.identify(token as string, 0, resolve));
  assert.equal(info?.username, "root");
  const status = await post("/v3/auth/status", {}, token as string);
  assert.equal(String(info?.revision), status.authRevision);
});

test("etcd accepts a JWT that we signed, and rejects a foreign one", { skip }, async () => {
  const { authRevision } = await post("/v3/auth/status", {}, (await login("root", "rootpw")) as string);
  const token = await tokens.issue("", "root", Number(authRevision));
  assert.deepEqual((await post("/v3/auth/user/list", {}, token)).users, ["alice", "root"]);
  assert.match(String((await post("/v3/auth/user/list", {}, `${token}x`)).message), /invalid auth token/);
});

test("etcd accepts logins against our bcrypt hashes", { skip }, async () => {
  const passwords = new PasswordHasher({ bcrypt: BCRYPT, random: new NodeRandom(), logger: SILENT_LOGGER, cost: 5 });
  const hash = Buffer.from(await passwords.hash("second")).toString("base64");
  const root = (await login("root", "rootpw")) as string;
  // Without a plain password, etcd stores the given hash unchanged.
  await post("/v3/auth/user/changepw", { name: "alice", hashedPassword: hash }, root);
  assert.equal(typeof (await login("alice", "second")), "string");
  assert.equal(await login("alice", "first"), undefined);
});
