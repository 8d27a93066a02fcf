/**
 * Counts calls by the API version that the client reports, for etcd_server_client_requests_total. Clients choose the
 * version string, so the number of distinct labels is limited. Further versions are counted as "other".
 */

/** The maximum number of distinct version labels. A real cluster sees a handful. */
const VERSIONS_MAX = 100;
/** A longer version string is counted as "other". A metadata value can be up to a megabyte. */
const LENGTH_MAX = 100;
const OTHER = "other";

export type CallType = "unary" | "stream";

interface Count {
  readonly version: string;
  unary: number;
  stream: number;
}

export class ClientVersions {
  readonly #counts = new Map<string, Count>();

  /** Returns true if the version already has a counter of its own. */
  has(version: string): boolean {
    return this.#counts.has(version);
  }

  count(type: CallType, version: string): void {
    const count = this.#counts.get(version) ?? this.#add(version);
    count[type]++;
  }

  #add(version: string): Count {
    const name = this.#counts.size < VERSIONS_MAX && version.length <= LENGTH_MAX ? version : OTHER;
    const count = this.#counts.get(name) ?? { version: name, unary: 0, stream: 0 };
    this.#counts.set(name, count);
    return count;
  }

  /** Yields the non-zero counts. */
  *[Symbol.iterator](): Generator<{ version: string; type: CallType; calls: number }> {
    for (const { version, unary, stream } of this.#counts.values()) {
      if (unary > 0) yield { version, type: "unary", calls: unary };
      if (stream > 0) yield { version, type: "stream", calls: stream };
    }
  }
}
