import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { recordingLogger } from "../../../../../test/support/collected-log.ts";
import { FakeCall } from "../../../../../test/support/fake-call.ts";
import { MemoryBackend } from "../../../../../test/support/memory-backend.ts";
import { utf8, utf8Text } from "../../../../base/bytes.ts";
import type { EtcdError } from "../../../../base/errors/etcd-error.ts";
import type { LogFields, Logger } from "../../../../base/io/logger.ts";
import { base64 } from "../../../../base/proto/base64.ts";
import { AuthUserAddRequest } from "../../../../base/proto/generated/rpc.ts";
import type { ConnectionInfo } from "../../../../wire/socket/connection-info.ts";
import { applyAuth } from "../../../state/apply/auth-requests.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../../../state/auth/auth-info.ts";
import { AuthStore } from "../../../state/auth/auth-store.ts";
import { Authenticator, type LoginServer, tokenKeeper } from "./authenticator.ts";
import { BCRYPT, type Bcrypt, PasswordHasher } from "./password-hasher.ts";
import type { TokenProvider } from "./token-provider.ts";
import { VerifiedCredentials } from "./verified-credentials.ts";

const randomBytes = (length: number) => Uint8Array.from({ length }, (_, i) => (i * 37 + 11) & 255);
const random = { integer: () => 0, u64: () => 0n, bytes: randomBytes };

/** A fake bcrypt that counts checks, and lets tests control when a check completes. */
class CountingBcrypt implements Bcrypt {
  readonly name = "counting";
  compares = 0;
  gate: Promise<void> = Promise.resolve();

  async hash(password: string): Promise<string> {
    return this.hashSync(password);
  }
  hashSync(password: string): string {
    return `hashed ${password}`;
  }
  async compare(password: string, hash: string): Promise<boolean> {
    this.compares++;
    await this.gate;
    return hash === `hashed ${password}`;
  }
}

/** A fake token provider. Tokens are `prefix.index`, and valid ones are identified synchronously. */
class PlainTokens implements TokenProvider {
  readonly users: Map<string, string> = new Map();
  enable(): void {}
  disable(): void {
    this.users.clear();
  }
  invalidateUser(): void {}
  newPrefix(): string {
    return "prefix";
  }
  assign(username: string, prefix: string, index: number): string {
    this.users.set(`${prefix}.${index}`, username);
    return `${prefix}.${index}`;
  }
  async issue(assigned: string): Promise<string> {
    return assigned;
  }
  hold(): () => void {
    return () => undefined;
  }
  identify(token: string, revision: number, settle: (info: AuthInfo | undefined) => void): void {
    const username = this.users.get(token);
    settle(username === undefined ? undefined : { username, revision });
  }
}

let bcrypt: CountingBcrypt;
let tokens: PlainTokens;
let store: AuthStore;
let authenticator: Authenticator;
let logged: string[];
let index: number;
let proposed: string[];
let beforeApply: () => void;
let catchUp: () => void;

function newAuthenticator(clientCertAuth: boolean): Authenticator {
  const note = (message: string, fields?: LogFields) => {
    logged.push(`${message} ${JSON.stringify(fields)}`);
  };
  const logger = recordingLogger(note);
  const passwords = new PasswordHasher({ bcrypt, random, logger, cost: 4, active: 1, waiting: 3 });
  store = new AuthStore(new MemoryBackend(), tokenKeeper(tokens, passwords));
  const server: LoginServer = {
    linearizableRead: async () => catchUp(),
    async propose(field, body) {
      proposed.push(utf8Text(body));
      beforeApply();
      return applyAuth(store, field, body, NO_AUTH_INFO, ++index);
    },
  };
  return new Authenticator({ store, tokens, passwords, random, logger, server, clientCertAuth });
}

beforeEach(() => {
  bcrypt = new CountingBcrypt();
  tokens = new PlainTokens();
  logged = [];
  proposed = [];
  index = 10;
  beforeApply = () => undefined;
  catchUp = () => undefined;
  authenticator = newAuthenticator(false);
  for (const name of ["root", "alice"]) {
    store.addUser(AuthUserAddRequest.create({ name, hashedPassword: base64(utf8("hashed right")) }));
  }
  store.addUser(AuthUserAddRequest.create({ name: "locked", options: { noPassword: true } }));
  store.grantRole("root", "root");
  assert.equal(store.enable(), undefined);
});

test("a login returns a token that identifies the user, and the password does not reach the Raft log", async () => {
  const token = await authenticator.login("alice", "right");
  assert.equal(token, "prefix.10");
  assert.equal(tokens.users.get(token), "alice");
  assert.equal(proposed.length, 1);
  assert.ok(!proposed.join().includes("right"));
});

test("wrong passwords, unknown users and no-password users are rejected, and nothing is proposed", async () => {
  const refusal = (name: string, password: string) =>
    authenticator.login(name, password).then(
      () => "in",
      (error: EtcdError) => error.kind,
    );
  assert.equal(await refusal("alice", "wrong"), "AuthFailed");
  assert.equal(await refusal("nobody", "right"), "AuthFailed");
  assert.equal(await refusal("locked", ""), "AuthNoPasswordUser");
  store.disable();
  assert.equal(await refusal("alice", "right"), "AuthNotEnabled");
  assert.deepEqual(proposed, []);
  assert.equal(logged.length, 3, "refused logins are logged, but not those without authentication");
  assert.ok(!logged.join().includes("wrong"), "passwords are not");
});

test("a user's repeated login skips bcrypt until users or roles change", async () => {
  await authenticator.login("alice", "right");
  await authenticator.login("alice", "right");
  assert.equal(bcrypt.compares, 1);
  await assert.rejects(authenticator.login("alice", "wrong"));
  await assert.rejects(authenticator.login("alice", "wrong"));
  assert.equal(bcrypt.compares, 3, "guesses are never remembered");
  await authenticator.login("alice", "right");
  assert.equal(bcrypt.compares, 3, "and do not push out what is");
  store.addRole("r");
  await authenticator.login("alice", "right");
  assert.equal(bcrypt.compares, 4);
});

test("identical concurrent password checks share one bcrypt run, and too many different ones are rejected", async () => {
  let open = (): void => undefined;
  bcrypt.gate = new Promise((resolve) => {
    open = resolve;
  });
  const same = Array.from({ length: 20 }, () => authenticator.checkPassword("alice", "right"));
  const others = ["a", "b", "c"].map((p) => authenticator.checkPassword("alice", p).catch((e: EtcdError) => e.kind));
  await assert.rejects(authenticator.checkPassword("alice", "one too many"), /too many requests/);
  open();
  assert.equal(new Set(await Promise.all(same)).size, 1);
  assert.deepEqual(await Promise.all(others), ["AuthFailed", "AuthFailed", "AuthFailed"]);
  assert.equal(bcrypt.compares, 4);
});

test("cancelled logins cost no bcrypt run or Raft entry, and a check that had started is cached for the retry", async () => {
  let open = (): void => undefined;
  bcrypt.gate = new Promise((resolve) => {
    open = resolve;
  });
  const calls = ["right", "a", "b", "c"].map((password) => {
    const call = new FakeCall();
    return { call, outcome: authenticator.login("alice", password, call).catch((error: EtcdError) => error.kind) };
  });
  await nextTurn();
  for (const { call, outcome } of calls) {
    call.cancel();
    assert.equal(await outcome, "Canceled");
  }
  open();
  await nextTurn();
  assert.deepEqual(proposed, []);
  await authenticator.login("alice", "right");
  assert.equal(bcrypt.compares, 1);
});

test("a login is retried if users or roles changed while it was being committed", async () => {
  let changes = 2;
  beforeApply = () => {
    if (changes-- > 0) store.addRole(`r${changes}`);
  };
  assert.equal(await authenticator.login("alice", "right"), "prefix.12");
  assert.equal(proposed.length, 3);
});

test("a lagging member catches up before it checks a password", async () => {
  catchUp = () => {
    store.addUser(AuthUserAddRequest.create({ name: "new", hashedPassword: base64(utf8("hashed right")) }));
  };
  assert.equal(tokens.users.get(await authenticator.login("new", "right")), "new");
});

test("a login is rejected if its user is deleted meanwhile", async () => {
  beforeApply = () => {
    store.deleteUser("alice");
  };
  await assert.rejects(authenticator.login("alice", "right"), /authentication failed, invalid user ID or password/);
});

class CallWith extends FakeCall {
  readonly #metadata: Readonly<Record<string, string>>;
  override readonly connection: ConnectionInfo;

  constructor(metadata: Readonly<Record<string, string>>, tls?: ConnectionInfo["tls"]) {
    super();
    this.#metadata = metadata;
    this.connection = { remoteAddress: "", localAddress: "", tls };
  }

  override metadata(key?: string): undefined {
    return this.#metadata[key ?? ""] as undefined;
  }
}

function identify(metadata: Readonly<Record<string, string>>, tls?: ConnectionInfo["tls"]): string | undefined {
  let result: string | undefined = "never settled";
  authenticator.identify(new CallWith(metadata, tls), (info, error) => {
    result = error?.message ?? info?.username;
  });
  return result;
}

test("callers are identified by `token`, or else by `authorization` with or without Bearer", async () => {
  const token = await authenticator.login("alice", "right");
  assert.equal(identify({ token }), "alice");
  assert.equal(identify({ authorization: token }), "alice");
  assert.equal(identify({ authorization: `Bearer ${token}` }), "alice");
  assert.equal(identify({ token: "bad", authorization: token }), "etcdserver: invalid auth token");
  assert.equal(identify({}), undefined);
  assert.ok(logged.some((line) => line.startsWith('invalid auth token {"token-fingerprint":"')));
  assert.ok(!logged.join().includes('"bad"'));
  store.disable();
  assert.equal(identify({ token: "bad" }), undefined);
});

test("certificates identify callers only with --client-cert-auth, without a token and not through the gateway", async () => {
  const tls = { peerCommonName: "alice", authorized: true };
  assert.equal(identify({}, tls), undefined);
  authenticator = newAuthenticator(true);
  store.addUser(AuthUserAddRequest.create({ name: "root", options: { noPassword: true } }));
  store.grantRole("root", "root");
  store.enable();
  assert.equal(identify({}, tls), "alice");
  assert.equal(identify({ token: "bad" }, tls), "etcdserver: invalid auth token");
  assert.equal(identify({ "grpcgateway-accept": "*/*" }, tls), undefined);
  assert.equal(identify({}, { ...tls, authorized: false }), undefined);
});

test("bcrypt verifies its own hashes, and Go's", async () => {
  // Written by a real etcd for the password "pw".
  const go = "$2a$04$OjFPKpcB7smG017E4qKTb.7Enqyo8/E0zjP6pP0Jzj6Rcbtux0Cy.";
  assert.equal(await BCRYPT.compare("pw", go), true);
  assert.equal(await BCRYPT.compare("pW", go), false);
  assert.equal(await BCRYPT.compare("pw", "no hash"), false);
  const hash = await BCRYPT.hash("sesame", randomBytes(16), 4);
  assert.match(hash, /^\$2a\$04\$.{53}$/);
  assert.equal(BCRYPT.hashSync("sesame", randomBytes(16), 4), hash, "the salt is the caller's");
  assert.equal(await BCRYPT.compare("sesame", hash), true);
});

test("a hash that was stored with a trailing newline still verifies, as in etcd", async () => {
  const passwords = new PasswordHasher({ bcrypt: BCRYPT, random, logger: silent(), cost: 4 });
  const line = utf8(`${utf8Text(await passwords.hash("sesame"))}\n`);
  assert.deepEqual([await passwords.compare("sesame", line), await passwords.compare("sesam", line)], [true, false]);
});

test("new passwords over 72 bytes are rejected as in Go's bcrypt, and an invalid cost becomes the default", async () => {
  const passwords = new PasswordHasher({ bcrypt: BCRYPT, random, logger: silent(), cost: 3 });
  assert.equal(passwords.cost, 10);
  assert.equal(logged.length, 1);
  await assert.rejects(passwords.hash("\u00e9".repeat(37)), /^EtcdError: bcrypt: password length exceeds 72 bytes$/);
  assert.equal(new PasswordHasher({ bcrypt, random, logger: silent(), cost: 32 }).cost, 10);
});

function silent(): Logger {
  const note = (message: string) => {
    logged.push(message);
  };
  return recordingLogger(note);
}

test("verified credentials are bound to user, hash, password and revision", () => {
  const verified = new VerifiedCredentials(randomBytes);
  const digest = (user: string, hash: string, password: string) => verified.digest(user, utf8(hash), password);
  verified.remember(3, "alice", digest("alice", "h", "p"));
  assert.equal(verified.has(3, "alice", digest("alice", "h", "p")), true);
  assert.equal(verified.has(3, "alice", digest("alice", "h", "q")), false);
  assert.equal(verified.has(3, "alice", digest("alice", "hp", "")), false, "parts do not run together");
  assert.equal(verified.has(3, "bob", digest("alice", "h", "p")), false);
  assert.equal(verified.has(4, "alice", digest("alice", "h", "p")), false);
  verified.remember(3, "alice", digest("alice", "h", "p"));
  assert.equal(verified.size, 0, "a check that began before the change says nothing");
  const other = new VerifiedCredentials((length) => new Uint8Array(length));
  assert.notDeepEqual(other.digest("alice", utf8("h"), "p"), digest("alice", "h", "p"));
});

test("a host that fills the queue with wrong passwords does not block another host's login", async () => {
  const check = (password: string, remoteAddress: string) =>
    authenticator.checkPassword("alice", password, {
      cancelled: false,
      onCancel: undefined,
      connection: { remoteAddress },
    });
  const guesses = Promise.allSettled(["a", "b", "c", "d", "e"].map((guess, port) => check(guess, `10.0.0.9:${port}`)));
  assert.equal(await check("right", "10.0.0.1:1"), store.revision);
  await guesses;
});

test("a long user name in a failed login is truncated in the log", async () => {
  await assert.rejects(authenticator.login("n".repeat(2_000_000), "right"));
  assert.match(logged.join(), /"user":"n{1024}\.\.\."/);
});
