/**
 * Whether a client comes with an issuer that is revoked. Node never frees issuers that were read, some 9 KB each (ADR 0048), so a certificate whose
 * issuers have passed is remembered. That lets nobody else in: while the files are the same and those issuers valid, its holder could send them again.
 */
import type { Clock } from "../../io/clock.ts";
import type { PeerChain } from "../../net/transport/socket/peer-chain.ts";
import type { FollowedFiles } from "./followed-files.ts";
import type { RevokedCertificates } from "./tls-material.ts";

/** Some 2 MB. */
const REMEMBERED_MAX = 10_000;

export class RevokedIssuers {
  readonly #revoked: RevokedCertificates;
  readonly #files: FollowedFiles;
  readonly #clock: Clock;
  /** By the fingerprint of a certificate: when the first of its issuers expires. */
  readonly #passedUntilMs: Map<string, number>;

  /** `files`: the revocation list and the trusted authorities. */
  constructor(revoked: RevokedCertificates, files: FollowedFiles, clock: Clock) {
    this.#revoked = revoked;
    this.#files = files;
    this.#clock = clock;
    this.#passedUntilMs = new Map();
  }

  /** The refusal; undefined when none is revoked. */
  refuse(chain: PeerChain): string | undefined {
    const passed = this.#passedUntilMs;
    if (this.#files.changed() || passed.size > REMEMBERED_MAX) passed.clear();
    const { fingerprint256 } = chain.leaf;
    const nowMs = this.#clock.wallNow();
    if (nowMs <= (passed.get(fingerprint256) ?? Number.NEGATIVE_INFINITY)) return undefined;
    const issuers = chain.issuers();
    const refusal = this.#revoked.refuse(issuers);
    if (refusal !== undefined) return refusal;
    // One that has expired is surplus: the chain was trusted without it.
    const endsMs = issuers.map(({ validTo }) => Date.parse(validTo)).filter((endMs) => endMs >= nowMs);
    if (issuers.length > 0) passed.set(fingerprint256, Math.min(...endsMs));
    return undefined;
  }
}
