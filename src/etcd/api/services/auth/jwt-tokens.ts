/**
 * JSON Web Tokens, signed with the key from --auth-token. A member without the private key only verifies them. The
 * claims are `username`, `exp` and `revision`. The last is the auth revision at login, so any change to users or roles
 * makes a token stale.
 *
 * Verification is asynchronous and costs a signature check, so verified tokens are cached until they expire.
 * Source of behaviour: etcd server/auth/jwt.go, options.go.
 */
import { type JWTPayload, jwtVerify, SignJWT } from "jose";
import type { QueuedCaller } from "../../../../base/cancellation.ts";
import { textError } from "../../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import { nsToMs, parseGoDuration } from "../../../../base/go/go-duration.ts";
import { type Clock, yieldTurn } from "../../../../base/io/clock.ts";
import type { Logger } from "../../../../base/io/logger.ts";
import { Semaphore } from "../../../../base/io/semaphore.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";
import { type JwtKeys, loadKeys, SIGN_METHODS, unreadableKeyText } from "./jwt-keys.ts";
import { AuthOptionsError, INVALID_AUTH_OPTIONS, type TokenProvider, tokenFingerprint } from "./token-provider.ts";

const KNOWN_OPTIONS: ReadonlySet<string> = new Set(["sign-method", "pub-key", "priv-key", "ttl"]);
const VERIFIED_TOKENS_MAX = 10_000;
/**
 * The maximum number of concurrent signature checks. They run in the thread pool, where they delay WAL writes, and any
 * client can send tokens.
 */
const VERIFICATIONS_MAX = 8;
/**
 * The JWS compact form (RFC 7515, section 7.1). The JWT library ignores spaces and padding in the signature, so without
 * this check one token would have unlimited spellings of any length.
 */
const COMPACT_FORM = /^[\w-]+\.[\w-]+\.[\w-]+$/;

interface Verified {
  readonly info: AuthInfo;
  readonly expiresMs: number;
}

export interface JwtOptions {
  /** The name=value options that follow `jwt,` in --auth-token. */
  readonly values: ReadonlyMap<string, string>;
  readonly clock: Clock;
  readonly logger: Logger;
  readFile(path: string): Promise<Uint8Array>;
}

export class JwtTokens implements TokenProvider {
  readonly #method: string;
  readonly #keys: JwtKeys;
  readonly #ttlMs: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** The cache of verified tokens, in order of verification. When it is full, the oldest is evicted. */
  readonly #verified = new Map<string, Verified>();
  readonly #verifications = new Semaphore({ activeMax: VERIFICATIONS_MAX });

  private constructor(method: string, keys: JwtKeys, ttlMs: number, clock: Clock, logger: Logger) {
    this.#method = method;
    this.#keys = keys;
    this.#ttlMs = ttlMs;
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Loads the keys and creates the provider. Rejects with an AuthOptionsError that has etcd's message. If that message
   * is the generic one, the real cause is logged.
   */
  static async create(options: JwtOptions): Promise<JwtTokens> {
    const { values, clock, logger } = options;
    const invalid = (reason: string): AuthOptionsError => {
      logger.error("problem loading JWT options", { error: reason });
      return new AuthOptionsError(INVALID_AUTH_OPTIONS);
    };
    const ttlText = values.get("ttl") ?? "";
    const ttl = parseGoDuration(ttlText === "" ? "5m" : ttlText);
    if (!ttl.ok) throw invalid(ttl.reason);
    const read = async (option: string): Promise<Uint8Array> => {
      const path = values.get(option) ?? "";
      if (path === "") return new Uint8Array(0);
      try {
        return await options.readFile(path);
      } catch (error) {
        throw invalid(unreadableKeyText(option, error));
      }
    };
    const publicPem = await read("pub-key");
    const privatePem = await read("priv-key");
    const method = values.get("sign-method") ?? "";
    if (method === "none") throw new AuthOptionsError("unsupported signing method: *jwt.signingMethodNone");
    const family = SIGN_METHODS.get(method);
    if (family === undefined) throw invalid("auth: invalid auth signature method");
    const unknown = [...values.keys()].filter((name) => !KNOWN_OPTIONS.has(name));
    if (unknown.length > 0) logger.warn("unknown JWT options", { keys: unknown });
    return new JwtTokens(method, loadKeys(family, publicPem, privatePem), nsToMs(ttl.ns), clock, logger);
  }

  enable(): void {}

  disable(): void {
    this.#verified.clear();
  }

  /** Does nothing. A JWT cannot be revoked, but it becomes stale when the auth revision changes. */
  invalidateUser(): void {}

  newPrefix(): string {
    return "";
  }

  assign(): string {
    return "";
  }

  async issue(_assigned: string, username: string, revision: number): Promise<string> {
    if (this.#keys.sign === undefined) {
      throw textError(GrpcCode.Unknown, "auth: token signing attempted with verify-only key");
    }
    try {
      return await new SignJWT({ username, revision })
        .setProtectedHeader({ alg: this.#method, typ: "JWT" })
        .setExpirationTime(Math.floor((this.#clock.wallNow() + this.#ttlMs) / 1000))
        .sign(this.#keys.sign);
    } catch (error) {
      // As in etcd, report a key error instead of an authentication failure: the password was correct.
      this.#logger.error("failed to sign a JWT token", { "user-name": username, error: reasonOf(error) });
      throw textError(GrpcCode.Unknown, "key is invalid");
    }
  }

  hold(): () => void {
    return () => undefined;
  }

  identify(
    token: string,
    _revision: number,
    settle: (info: AuthInfo | undefined) => void,
    caller?: QueuedCaller,
  ): void {
    const known = this.#known(token);
    if (known !== undefined) {
      settle(known);
      return;
    }
    // Check the cache again: another call may have verified the same token while this one was queued.
    const verify = async (): Promise<AuthInfo | undefined> => this.#known(token) ?? this.#verify(token).catch(refuse);
    const refuse = async (error: unknown): Promise<undefined> => {
      // Log only a fingerprint of the token. The error messages of the jose library contain only claim names and codes.
      const fingerprint = tokenFingerprint(token);
      this.#logger.warn("failed to parse a JWT token", { error: reasonOf(error), "token-fingerprint": fingerprint });
      // Yield before releasing the slot. Tokens that fail before reaching the thread pool would otherwise run back to
      // back: thousands from one socket read, at almost a millisecond each.
      await yieldTurn(this.#clock);
    };
    this.#verifications.run(verify, caller).then(settle, () => settle(undefined));
  }

  #known(token: string): AuthInfo | undefined {
    const known = this.#verified.get(token);
    if (known === undefined || known.expiresMs > this.#clock.wallNow()) return known?.info;
    this.#verified.delete(token);
    return undefined;
  }

  async #verify(token: string): Promise<AuthInfo | undefined> {
    if (!COMPACT_FORM.test(token)) throw new Error("token is malformed");
    const { payload } = await jwtVerify(token, this.#keys.verify, {
      algorithms: [this.#method],
      currentDate: new Date(this.#clock.wallNow()),
    });
    const info = infoOf(payload);
    if (info === undefined) {
      if (typeof payload.username === "string") this.#logger.warn("failed to obtain revision claims from jwt token");
      else this.#logger.warn("failed to obtain user claims from jwt token");
      return undefined;
    }
    if (this.#verified.size >= VERIFIED_TOKENS_MAX) {
      const oldest = this.#verified.keys().next();
      if (!oldest.done) this.#verified.delete(oldest.value);
    }
    const expiresMs = payload.exp === undefined ? Number.POSITIVE_INFINITY : payload.exp * 1000;
    this.#verified.set(token, { info, expiresMs });
    return info;
  }
}

function infoOf(payload: JWTPayload): AuthInfo | undefined {
  const { username, revision } = payload as { username?: unknown; revision?: unknown };
  if (typeof username !== "string" || typeof revision !== "number") return undefined;
  return { username, revision: Math.trunc(revision) };
}
