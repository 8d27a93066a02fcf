/**
 * Parses --auth-token and creates the token provider. The value is `simple`, or like
 * `jwt,sign-method=RS256,pub-key=path,priv-key=path,ttl=5m`. Errors have etcd's texts.
 * Source of behaviour: etcd server/auth/store.go (decomposeOpts, NewTokenProvider), options.go.
 */
import { etcdError } from "../../../../base/errors/etcd-error.ts";
import type { Clock } from "../../../../base/io/clock.ts";
import type { Logger } from "../../../../base/io/logger.ts";
import type { Random } from "../../../../base/io/random.ts";
import { redactTokenOptions } from "../../../member/config/options/secrets.ts";
import { type AppliedIndex, SimpleTokens } from "./simple-tokens.ts";
import { AuthOptionsError, INVALID_AUTH_OPTIONS, type TokenProvider } from "./token-provider.ts";

export interface TokenProviderOptions {
  /** The value of --auth-token. */
  readonly text: string;
  /** The TTL of simple tokens (--auth-token-ttl), in milliseconds. */
  readonly simpleTtlMs: number;
  readonly simpleTokensMax?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly appliedIndex: AppliedIndex;
  readFile(path: string): Promise<Uint8Array>;
}

/** Creates the provider that --auth-token selects. Rejects with AuthOptionsError. */
export async function createTokenProvider(options: TokenProviderOptions): Promise<TokenProvider> {
  const { logger, text } = options;
  const [type = "", ...pairs] = text.split(",");
  const values = new Map<string, string>();
  for (const pair of pairs) {
    const [name = "", value, ...more] = pair.split("=");
    if (value === undefined || more.length > 0) {
      logger.error("invalid token option", { option: redactTokenOptions(text) });
      throw new AuthOptionsError(INVALID_AUTH_OPTIONS);
    }
    if (values.has(name)) {
      logger.error("invalid token option", { option: redactTokenOptions(text), "duplicate-parameter": name });
      throw new AuthOptionsError(INVALID_AUTH_OPTIONS);
    }
    values.set(name, value);
  }
  switch (type) {
    case "simple": {
      logger.warn("simple token is not cryptographically signed");
      const { clock, random, appliedIndex, simpleTtlMs: ttlMs } = options;
      return new SimpleTokens({ clock, random, appliedIndex, ttlMs, tokensMax: options.simpleTokensMax });
    }
    case "jwt": {
      // Import lazily, because loading the JWT library adds 60 ms of CPU to startup.
      const { JwtTokens } = await import("./jwt-tokens.ts");
      return JwtTokens.create({
        values,
        clock: options.clock,
        logger,
        readFile: (path) => options.readFile(path),
      });
    }
    case "":
      return NO_TOKENS;
    default:
      logger.warn("unknown token type", { type: redactTokenOptions(type), error: INVALID_AUTH_OPTIONS });
      throw new AuthOptionsError(INVALID_AUTH_OPTIONS);
  }
}

/** The provider for --auth-token="". All logins fail, so only certificates identify users. */
const NO_TOKENS: TokenProvider = {
  enable() {},
  disable() {},
  invalidateUser() {},
  newPrefix: () => "",
  assign: () => "",
  issue: () => Promise.reject(etcdError("AuthFailed")),
  identify(_token, _revision, settle) {
    settle(undefined);
  },
  hold: () => () => undefined,
};
