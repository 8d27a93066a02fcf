/** The claims of etcd's auth/jwt_test.go. */
import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { before, test } from "node:test";
import { decodeJwt, decodeProtectedHeader, SignJWT } from "jose";
import { HandClock } from "../../../../../test/support/fake-call.ts";
import type { Cancellable } from "../../../../base/cancellation.ts";
import { withTurns } from "../../../../base/io/clock.ts";
import { type Logger, SILENT_LOGGER } from "../../../../base/io/logger.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";
import type { SimpleTokens } from "./simple-tokens.ts";
import { createTokenProvider } from "./token-options.ts";
import { AuthOptionsError, type TokenProvider } from "./token-provider.ts";

const files = new Map<string, Uint8Array>();
const keys = new Map<string, KeyObject>();

function addKeys(name: string, pair: { publicKey: KeyObject; privateKey: KeyObject }): void {
  files.set(`${name}.pub`, Buffer.from(pair.publicKey.export({ type: "spki", format: "pem" })));
  files.set(`${name}.key`, Buffer.from(pair.privateKey.export({ type: "pkcs8", format: "pem" })));
  keys.set(name, pair.privateKey);
}

before(() => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
  addKeys("rsa", rsa);
  files.set("rsa-pkcs1.pub", Buffer.from(rsa.publicKey.export({ type: "pkcs1", format: "pem" })));
  files.set("rsa-pkcs1.key", Buffer.from(rsa.privateKey.export({ type: "pkcs1", format: "pem" })));
  addKeys("old-rsa", generateKeyPairSync("rsa", { modulusLength: 1024 }));
  addKeys("ec", generateKeyPairSync("ec", { namedCurve: "P-256" }));
  addKeys("other-ec", generateKeyPairSync("ec", { namedCurve: "P-256" }));
  addKeys("ec384", generateKeyPairSync("ec", { namedCurve: "P-384" }));
  addKeys("ed", generateKeyPairSync("ed25519"));
  files.set("secret", Buffer.from("a secret of enough bytes for any hash, sixty-four of them at least"));
});

let clock = new HandClock();

function provider(text: string, logger: Logger = SILENT_LOGGER): Promise<TokenProvider> {
  return createTokenProvider({
    text,
    simpleTtlMs: 0,
    clock: withTurns(clock, setImmediate),
    random: { integer: () => 0, u64: () => 0n, bytes: (length) => new Uint8Array(length) },
    logger,
    appliedIndex: { applied: 0, whenApplied: () => () => undefined },
    async readFile(path) {
      const file = files.get(path);
      if (file === undefined) throw new Error(`open ${path}: no such file or directory`);
      return file;
    },
  });
}

function identify(tokens: TokenProvider, token: string, caller?: Cancellable): Promise<AuthInfo | undefined> {
  return new Promise((resolve) => tokens.identify(token, 1, resolve, caller));
}

const USABLE: readonly [string, string][] = [
  ["RS256", "pub-key=rsa.pub,priv-key=rsa.key"],
  ["RS512", "priv-key=rsa.key"],
  ["RS384", "pub-key=rsa-pkcs1.pub,priv-key=rsa-pkcs1.key"],
  ["PS256", "pub-key=rsa.pub,priv-key=rsa.key"],
  ["PS384", "priv-key=rsa.key"],
  ["PS512", "priv-key=rsa.key"],
  ["ES256", "pub-key=ec.pub,priv-key=ec.key"],
  ["ES384", "priv-key=ec384.key"],
  ["EdDSA", "pub-key=ed.pub,priv-key=ed.key"],
  ["HS256", "priv-key=secret"],
  ["HS384", "priv-key=secret"],
  ["HS512", "priv-key=secret"],
];

test("tokens of every signing method carry the user and revision, and verify", async () => {
  for (const [method, options] of USABLE) {
    const tokens = await provider(`jwt,sign-method=${method},${options}`);
    const token = await tokens.issue(tokens.assign("abc", tokens.newPrefix(), 7), "abc", 123);
    assert.equal(decodeProtectedHeader(token).alg, method);
    assert.deepEqual(decodeJwt(token), { username: "abc", revision: 123, exp: 300 });
    // The first call verifies the signature, and the second hits the cache.
    assert.deepEqual(await identify(tokens, token), { username: "abc", revision: 123 }, method);
    assert.deepEqual(await identify(tokens, token), { username: "abc", revision: 123 }, method);
    assert.equal(await identify(tokens, `${token}x`), undefined, method);
    assert.equal(await identify(tokens, "no token"), undefined, method);
    // With spaces allowed, a user could create unlimited large spellings of one token, and each would be cached.
    const spaced = `${token.slice(0, -2)}${" ".repeat(1000)}${token.slice(-2)}`;
    for (const other of [spaced, `${token}=`, `${token}==`])
      assert.equal(await identify(tokens, other), undefined, method);
  }
});

test("a token expires after its TTL, whether or not it is cached", async () => {
  clock = new HandClock();
  const tokens = await provider("jwt,sign-method=HS256,priv-key=secret,ttl=90s");
  const token = await tokens.issue("", "abc", 1);
  const other = await provider("jwt,sign-method=HS256,priv-key=secret");
  clock.advance(89_000);
  assert.notEqual(await identify(tokens, token), undefined);
  clock.advance(1_000);
  assert.equal(await identify(tokens, token), undefined);
  assert.equal(await identify(other, token), undefined);
  clock = new HandClock();
});

test("a member with the public key verifies but does not sign", async () => {
  const signer = await provider("jwt,sign-method=ES256,priv-key=ec.key");
  const verifier = await provider("jwt,sign-method=ES256,pub-key=ec.pub");
  const token = await signer.issue("", "abc", 9);
  assert.deepEqual(await identify(verifier, token), { username: "abc", revision: 9 });
  await assert.rejects(verifier.issue("", "abc", 9), /^EtcdError: auth: token signing attempted with verify-only key$/);
});

test("key files may have Windows line endings, empty lines and PEM headers", async () => {
  for (const end of ["pub", "key"]) {
    const pem = Buffer.from(files.get(`rsa.${end}`)!).toString();
    files.set(`edited.${end}`, Buffer.from(pem.replace("-----\n", "-----\nname: x\n\n").replaceAll("\n", "\r\n")));
  }
  const tokens = await provider("jwt,sign-method=RS256,pub-key=edited.pub,priv-key=edited.key");
  assert.deepEqual(await identify(tokens, await tokens.issue("", "abc", 9)), { username: "abc", revision: 9 });
});

test("if the key's curve does not match the signing method, a login fails with a key error instead of a password error", async () => {
  const tokens = await provider("jwt,sign-method=ES256,priv-key=ec384.key");
  await assert.rejects(tokens.issue("", "abc", 9), /^EtcdError: key is invalid$/);
});

test("an RSA key that is too short for tokens is rejected at startup", async () => {
  for (const option of ["pub-key=old-rsa.pub", "priv-key=old-rsa.key"])
    await assert.rejects(provider(`jwt,sign-method=RS256,${option}`), /an RSA key of 1024 bits is too short/);
});

test("tokens with another key, another signing method or no claims are rejected", async () => {
  const tokens = await provider("jwt,sign-method=ES256,pub-key=ec.pub");
  const stranger = await provider("jwt,sign-method=ES256,priv-key=other-ec.key");
  assert.equal(await identify(tokens, await stranger.issue("", "root", 1)), undefined);
  // The algorithm confusion attack: an HMAC keyed with the public key's text.
  const forged = await new SignJWT({ username: "root", revision: 1 })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime(1000)
    .sign(files.get("ec.pub")!);
  assert.equal(await identify(tokens, forged), undefined);
  const unsigned = `${Buffer.from('{"alg":"none"}').toString("base64url")}.${forged.split(".")[1]}.`;
  assert.equal(await identify(tokens, unsigned), undefined);
  for (const claims of [
    { revision: 1 },
    { username: "abc" },
    { username: 7, revision: 1 },
    { username: "abc", revision: "1" },
  ]) {
    const token = await new SignJWT(claims)
      .setProtectedHeader({ alg: "ES256" })
      .setExpirationTime(1000)
      .sign(keys.get("ec")!);
    assert.equal(await identify(tokens, token), undefined, JSON.stringify(claims));
  }
});

test("a token signed with the right key but another signing method is rejected", async () => {
  const tokens = await provider("jwt,sign-method=PS512,priv-key=rsa.key");
  const other = await provider("jwt,sign-method=RS256,priv-key=rsa.key");
  assert.equal(await identify(tokens, await other.issue("", "root", 1)), undefined);
});

test("invalid token options fail with etcd's messages", async () => {
  const cases: [string, string][] = [
    ["jwt", "auth: invalid auth options"],
    ["jwt,sign-method=invalid", "auth: invalid auth options"],
    ["jwt,sign-method=RS256", "auth: missing key data"],
    ["jwt,sign-method=RS256,ttl=forever", "auth: invalid auth options"],
    [
      "jwt,sign-method=RS256,pub-key=rsa.key,priv-key=rsa.key",
      "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 public key",
    ],
    [
      "jwt,sign-method=RS256,pub-key=rsa.pub,priv-key=rsa.pub",
      "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 private key",
    ],
    ["jwt,sign-method=RS256,priv-key=ec.key", "key is not a valid RSA private key"],
    ["jwt,sign-method=ES256,pub-key=other-ec.pub,priv-key=ec.key", "auth: public and private keys don't match"],
    ["jwt,sign-method=ES256", "auth: missing key data"],
    ["jwt,sign-method=EdDSA,pub-key=rsa.pub", "key is not a valid Ed25519 public key"],
    ["jwt,sign-method=HS256", "auth: missing key data"],
    ["jwt,sign-method=HS256,pub-key=rsa.pub", "auth: missing key data"],
    ["jwt,sign-method=HS256,priv-key=missing-file", "auth: invalid auth options"],
    ["jwt,sign-method=none,priv-key=secret", "unsupported signing method: *jwt.signingMethodNone"],
    ["jwt,sign-method", "auth: invalid auth options"],
    ["jwt,sign-method=HS256=x", "auth: invalid auth options"],
    ["jwt,priv-key=secret,priv-key=secret,sign-method=HS256", "auth: invalid auth options"],
    ["nonsense", "auth: invalid auth options"],
  ];
  for (const [text, message] of cases) {
    await assert.rejects(
      provider(text),
      (error) => error instanceof AuthOptionsError && error.message === message,
      text,
    );
  }
});

test("--auth-token=simple selects simple tokens, and an empty value disables logins", async () => {
  const simple = (await provider("simple")) as SimpleTokens;
  assert.equal(simple.newPrefix().length, 16);
  const none = await provider("");
  assert.equal(await identify(none, "x.1"), undefined);
  await assert.rejects(none.issue("", "abc", 1), /authentication failed/);
});

test("only a few signatures are checked concurrently, and none for a call that was cancelled in the queue", async () => {
  let refusals = 0;
  const tokens = await provider("jwt,sign-method=ES256,priv-key=ec.key", { ...SILENT_LOGGER, warn: () => refusals++ });
  const stranger = await provider("jwt,sign-method=ES256,priv-key=other-ec.key");
  const [own, forged] = [await tokens.issue("", "abc", 9), await stranger.issue("", "root", 9)];
  const callers = Array.from({ length: 100 }, () => ({ cancelled: false, onCancel: (): void => undefined }));
  const answers = callers.map((caller) => identify(tokens, forged, caller));
  const behind = identify(tokens, own);
  for (const caller of callers) Object.assign(caller, { cancelled: true }).onCancel();
  assert.deepEqual(new Set(await Promise.all(answers)), new Set([undefined]));
  assert.deepEqual(await behind, { username: "abc", revision: 9 });
  assert.equal(refusals, 8);
});

test("only a few malformed tokens are rejected per event-loop iteration", async () => {
  const tokens = await provider("jwt,sign-method=HS256,priv-key=secret");
  let refused = 0;
  const all = Array.from({ length: 100 }, () => identify(tokens, "e30.e30.e30").then(() => refused++));
  await new Promise(setImmediate);
  assert.ok(refused <= 8, `${refused} in one turn`);
  await Promise.all(all);
});

test("queued calls with the same token share one verification", async () => {
  const tokens = await provider("jwt,sign-method=ES256,priv-key=ec.key");
  const token = await tokens.issue("", "abc", 9);
  const answers = await Promise.all(Array.from({ length: 100 }, () => identify(tokens, token)));
  assert.ok(new Set(answers).size <= 8, `${new Set(answers).size} verifications`);
  assert.deepEqual(answers.at(-1), { username: "abc", revision: 9 });
});

test("ten thousand verified tokens are cached, and the oldest is evicted first", async (t) => {
  const tokens = await provider("jwt,sign-method=HS256,priv-key=secret");
  const signed = (await tokens.issue("", "abc", 9)).replace(/[^.]+$/, "");
  // Accept any signature immediately. Real verifications would take seconds.
  const key = await crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const { importKey, verify } = crypto.subtle;
  Object.assign(crypto.subtle, { importKey: async () => key, verify: async () => true });
  t.after(() => Object.assign(crypto.subtle, { importKey, verify }));
  const infoOf = (i: number) => identify(tokens, signed + String(i).padStart(8, "0"));
  const infos: (AuthInfo | undefined)[] = [];
  for (let i = 0; i <= 10_000; i++) infos.push(await infoOf(i));
  assert.equal(await infoOf(1), infos[1]);
  assert.notEqual(await infoOf(0), infos[0]);
});
