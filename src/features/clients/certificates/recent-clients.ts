/**
 * Remembers which certificates have connected from which hosts, because a script is rarely connected while doctor asks.
 * A known client costs one lookup for each connection. Certificates are judged only when they are listed.
 */
import { X509Certificate } from "node:crypto";
import { latin1 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Slices } from "../../../base/io/slices.ts";
import type { RecentClient } from "../../../base/proto/certificate-methods.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";
import type { OfferedChain } from "../../../wire/socket/second-opinion.ts";
import { summaryOf } from "../../../wire/tls/certificate-summary.ts";
import { chainOf, type PortFiles } from "./port-files.ts";

const RECENT_MS = 86_400_000;
/** Beyond either limit, the client that was seen longest ago is forgotten. */
export const REMEMBERED_MAX = 1000;
const REMEMBERED_BYTES_MAX = 4 << 20;
const ISSUER_LISTS_MAX = 32;

interface Sighting {
  readonly key: string;
  readonly host: string;
  /** The certificate and its issuers, as DER. */
  readonly chain: readonly Uint8Array[];
  readonly firstConnectMs: number;
  lastConnectMs: number;
  seenMs: number;
  connections: number;
}

export class RecentClients {
  readonly #clock: Clock;
  /** In the order of `seenMs`. */
  readonly #sightings = new Map<string, Sighting>();
  readonly #open = new WeakMap<ConnectionInfo, Sighting>();
  #issuerLists: (readonly X509Certificate[])[] = [];
  #bytes = 0;
  #completeSinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#completeSinceMs = clock.now();
  }

  /** How far back no client is missing. */
  get coveredMs(): number {
    return Math.min(RECENT_MS, this.#clock.now() - this.#completeSinceMs);
  }

  onConnect(connection: ConnectionInfo): void {
    const offered = connection.tls?.peerChain;
    if (offered === undefined) return;
    const nowMs = this.#clock.now();
    const host = connection.remoteAddress.replace(/:\d+$/, "");
    const key = `${host} ${latin1(offered.raw)}`;
    const sighting = this.#sightings.get(key) ?? {
      key,
      host,
      chain: [offered.raw, ...this.#issuersOf(offered)],
      firstConnectMs: nowMs,
      lastConnectMs: nowMs,
      seenMs: nowMs,
      connections: 0,
    };
    sighting.lastConnectMs = nowMs;
    sighting.connections++;
    this.#open.set(connection, sighting);
    this.#touch(sighting);
  }

  onDisconnect(connection: ConnectionInfo): void {
    const sighting = this.#open.get(connection);
    if (sighting === undefined) return;
    this.#open.delete(connection);
    sighting.connections--;
    // It may have been forgotten and seen anew while this connection was open.
    this.#touch(this.#sightings.get(sighting.key) ?? sighting);
  }

  /** Lists the clients of the last day. Those for which no time is left before `endMs` are only counted. */
  async list(
    files: Pick<PortFiles, "anchorOf">,
    endMs: number,
  ): Promise<{ readonly clients: RecentClient[]; readonly unchecked: number }> {
    const clock = this.#clock;
    const slices = new Slices(clock);
    const recent = [...this.#sightings.values()].filter(
      ({ connections, seenMs }) => connections > 0 || clock.now() - seenMs <= RECENT_MS,
    );
    const judged = [];
    for (const sighting of recent) {
      if (slices.isOver) await slices.next();
      if (clock.now() >= endMs) break;
      const { chain } = sighting;
      judged.push({ sighting, ...summaryOf(new X509Certificate(chain[0]!)), anchor: files.anchorOf(chainOf(chain)) });
    }
    const nowMs = clock.now();
    const clients = judged.map(({ sighting, ...certificate }) => ({
      ...certificate,
      host: sighting.host,
      firstConnectAgeMs: nowMs - sighting.firstConnectMs,
      lastConnectAgeMs: nowMs - sighting.lastConnectMs,
      absentMs: sighting.connections > 0 ? undefined : nowMs - sighting.seenMs,
    }));
    return { clients, unchecked: recent.length - clients.length };
  }

  #touch(sighting: Sighting): void {
    sighting.seenMs = this.#clock.now();
    if (!this.#sightings.delete(sighting.key)) this.#bytes += bytesOf(sighting);
    this.#sightings.set(sighting.key, sighting);
    while (this.#sightings.size > REMEMBERED_MAX || this.#bytes > REMEMBERED_BYTES_MAX) {
      const oldest = this.#sightings.values().next().value!;
      this.#sightings.delete(oldest.key);
      this.#bytes -= bytesOf(oldest);
      this.#completeSinceMs = oldest.seenMs;
    }
  }

  /**
   * Issuers can be read only while the connection is open, and Node leaks them (peer-chain.ts). So those of an earlier
   * client are used if one of them has signed this certificate too.
   */
  #issuersOf(offered: OfferedChain): Uint8Array[] {
    try {
      const leaf = new X509Certificate(offered.raw);
      const hasSigned = (issuer: X509Certificate): boolean => leaf.checkIssued(issuer) && leaf.verify(issuer.publicKey);
      let issuers = this.#issuerLists.find((list) => list.some(hasSigned));
      if (issuers === undefined) {
        issuers = offered.issuers().map(({ raw }) => new X509Certificate(raw));
        if (issuers.some(hasSigned)) this.#issuerLists = [issuers, ...this.#issuerLists].slice(0, ISSUER_LISTS_MAX);
      }
      return issuers.map(({ raw }) => raw);
    } catch {
      // A client may send further certificates that its verification did not need, and whose keys cannot be read.
      return [];
    }
  }
}

function bytesOf({ key, chain }: Sighting): number {
  return chain.reduce((sum, { length }) => sum + length, key.length);
}
