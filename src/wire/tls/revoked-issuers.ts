/**
 * Checks whether a client's certificate chain has a revoked issuer. Node leaks about 9 KB for each issuer that is read
 * from a connection (ADR 0048), so results are cached by leaf certificate.
 *
 * Caching a success admits no additional client: while the files are unchanged and the issuers are valid, the
 * certificate's holder could send the same issuers again. Caching repeated rejections locks out no other client: only
 * the holder of the private key gets this far in the handshake.
 */
import type { Clock } from "../../base/io/clock.ts";
import type { PeerChain } from "../socket/peer-chain.ts";
import type { RevokedCertificates } from "./tls-material.ts";
import type { WatchedFiles } from "./watched-files.ts";

/** The maximum number of entries in each cache. That many take about 2 MB. */
const CACHE_ENTRIES_MAX = 10_000;
/**
 * After this many rejections of a certificate, its issuers are read only once per `PAUSE_MS`. They are still re-read,
 * because the client may have obtained a new chain.
 */
const REJECTIONS_BEFORE_PAUSES = 3;
/**
 * The interval between reads of a repeatedly rejected certificate's issuers. It limits the leak from one such client to
 * about 3 MB a day.
 */
const PAUSE_MS = 300_000;

interface Rejection {
  readonly reason: string;
  readonly count: number;
  readonly atMs: number;
}

export class RevokedIssuers {
  readonly #revoked: RevokedCertificates;
  readonly #files: WatchedFiles;
  readonly #clock: Clock;
  /** For each accepted leaf certificate, by fingerprint: the earliest expiry time of its issuers. */
  readonly #passedUntilMs = new Map<string, number>();
  /** For each rejected leaf certificate, by fingerprint: its last rejection. */
  readonly #rejected = new Map<string, Rejection>();

  /** `files`: the CRL and the trusted CA file. A change to either clears the caches. */
  constructor(revoked: RevokedCertificates, files: WatchedFiles, clock: Clock) {
    this.#revoked = revoked;
    this.#files = files;
    this.#clock = clock;
  }

  /** Returns an error message if an issuer in the chain is revoked, and undefined otherwise. */
  check(chain: PeerChain): string | undefined {
    const passed = this.#passedUntilMs;
    const hasChanged = this.#files.changed();
    for (const known of [passed, this.#rejected]) if (hasChanged || known.size > CACHE_ENTRIES_MAX) known.clear();
    const { fingerprint256 } = chain.leaf;
    const nowMs = this.#clock.wallNow();
    if (nowMs <= (passed.get(fingerprint256) ?? Number.NEGATIVE_INFINITY)) return undefined;
    const last = this.#rejected.get(fingerprint256);
    const atMs = this.#clock.now();
    if (last !== undefined && last.count >= REJECTIONS_BEFORE_PAUSES && atMs < last.atMs + PAUSE_MS) return last.reason;
    const issuers = chain.issuers();
    const reason = this.#revoked.check(issuers);
    if (reason !== undefined) {
      this.#rejected.set(fingerprint256, { reason, count: (last?.count ?? 0) + 1, atMs });
      return reason;
    }
    // Ignore issuers that have already expired: the chain was verified without them.
    const endsMs = issuers.map(({ validTo }) => Date.parse(validTo)).filter((endMs) => endMs >= nowMs);
    if (issuers.length > 0) passed.set(fingerprint256, Math.min(...endsMs));
    return undefined;
  }
}
