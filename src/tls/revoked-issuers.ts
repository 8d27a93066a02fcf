/**
 * Whether a client comes with an issuer that is revoked. Node never frees issuers that were read, some 9 KB each (ADR
 * 0048), so a certificate whose issuers have passed is remembered. That lets nobody else in: while the files are the
 * same and those issuers valid, its holder could send them again. So is a certificate that keeps being refused. That
 * keeps nobody else out: only the holder of its key gets this far.
 */
import type { Clock } from "../io/clock.ts";
import type { PeerChain } from "../net/transport/socket/peer-chain.ts";
import type { FollowedFiles } from "./followed-files.ts";
import type { RevokedCertificates } from "./tls-material.ts";

/** Some 2 MB. */
const REMEMBERED_MAX = 10_000;
/**
 * After so many refusals of a certificate its issuers are read only once a pause: the holder may have got others
 * meanwhile.
 */
const REFUSALS_BEFORE_PAUSES = 3;
/** Some 3 MB a day. */
const PAUSE_MS = 300_000;

interface Refused {
  readonly reason: string;
  readonly count: number;
  readonly atMs: number;
}

export class RevokedIssuers {
  readonly #revoked: RevokedCertificates;
  readonly #files: FollowedFiles;
  readonly #clock: Clock;
  /** By the fingerprint of a certificate: when the first of its issuers expires. */
  readonly #passedUntilMs: Map<string, number>;
  /** By the same: its last refusal. */
  readonly #refused: Map<string, Refused>;

  /** `files`: the revocation list and the trusted authorities. */
  constructor(revoked: RevokedCertificates, files: FollowedFiles, clock: Clock) {
    this.#revoked = revoked;
    this.#files = files;
    this.#clock = clock;
    this.#passedUntilMs = new Map();
    this.#refused = new Map();
  }

  /** The refusal; undefined when none is revoked. */
  refuse(chain: PeerChain): string | undefined {
    const passed = this.#passedUntilMs;
    const hasChanged = this.#files.changed();
    for (const known of [passed, this.#refused]) if (hasChanged || known.size > REMEMBERED_MAX) known.clear();
    const { fingerprint256 } = chain.leaf;
    const nowMs = this.#clock.wallNow();
    if (nowMs <= (passed.get(fingerprint256) ?? Number.NEGATIVE_INFINITY)) return undefined;
    const last = this.#refused.get(fingerprint256);
    const atMs = this.#clock.now();
    if (last !== undefined && last.count >= REFUSALS_BEFORE_PAUSES && atMs < last.atMs + PAUSE_MS) return last.reason;
    const issuers = chain.issuers();
    const reason = this.#revoked.refuse(issuers);
    if (reason !== undefined) {
      this.#refused.set(fingerprint256, { reason, count: (last?.count ?? 0) + 1, atMs });
      return reason;
    }
    // One that has expired is surplus: the chain was trusted without it.
    const endsMs = issuers.map(({ validTo }) => Date.parse(validTo)).filter((endMs) => endMs >= nowMs);
    if (issuers.length > 0) passed.set(fingerprint256, Math.min(...endsMs));
    return undefined;
  }
}
