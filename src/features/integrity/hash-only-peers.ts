/**
 * Compares this member's keys with those of etcd, which offers no state summary (ADR 0067). It has two endpoints that
 * help: `/members/hashkv`, and `/downgrade/enabled`, which makes a linearizable read and so lets the peer catch up
 * first.
 */

import { sleep } from "../../base/io/clock.ts";
import { hashOf, refusalKind } from "../../etcd/api/services/corruption-checker.ts";
import { runHash } from "../../etcd/api/services/maintenance-server.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import type { PeerHashResponse } from "../../etcd/state/corruption/peer-hash.ts";
import type { Member as Peer } from "../../etcd/state/membership/member.ts";
import type { KeyValueHash } from "../../etcd/state/mvcc/hash.ts";
import { judgeHashWindow } from "./rules/state-proof.ts";

/** Long, because the peer reads its whole database, and starts again for each request. */
const HASH_TIMEOUT_MS = 600_000;
const RECHECK_MS = 1000;

type Host = Pick<Member, "clock" | "clusterId" | "linearizableRead" | "state">;

export class HashOnlyPeers {
  readonly #member: Host;
  readonly #requests: PeerRequests;
  /** The revision when this member had caught up after its start. */
  readonly #firstRevision: number;

  constructor(member: Host, requests: PeerRequests) {
    this.#member = member;
    this.#requests = requests;
    this.#firstRevision = member.state.store.revision;
  }

  /** Resolves to each peer's result, or undefined where there is none yet. `onSame` is called without delay. */
  async compare(peers: readonly Peer[], onSame: (peer: Peer) => void): Promise<("same" | "different" | undefined)[]> {
    const first = await this.#compareOnce(peers, onSame);
    const suspects = peers.filter((_, i) => first[i] === "different");
    if (suspects.length === 0) return first;
    // A difference must show twice. In an upgrade, an older etcd-ts peer skips its read while it knows no leader.
    await sleep(this.#member.clock, RECHECK_MS);
    const second = await this.#compareOnce(suspects, onSame);
    return peers.map((peer, i) => (suspects.includes(peer) ? second[suspects.indexOf(peer)] : first[i]));
  }

  /**
   * Resolves to a text for each peer that is equal for peers with the same keys. Resolves to undefined if a peer did
   * not respond, or a compaction got in the way.
   */
  async statesOf(peers: readonly Peer[]): Promise<string[] | undefined> {
    const member = this.#member;
    const { compactRevision } = member.state.store;
    const newest = await Promise.all(peers.map((peer) => this.#hashAt(peer, 0)));
    const revisions = newest.map((response) => (response.kind === "hash" ? response.storeRevision : 0));
    const revision = Math.max(...revisions);
    if (revisions.includes(0)) return undefined;
    const responses = await Promise.all(
      peers.map((peer, i) => (revisions[i] === revision ? Promise.resolve(newest[i]!) : this.#hashAt(peer, revision))),
    );
    await member.linearizableRead();
    if (member.state.store.compactRevision !== compactRevision) return undefined;
    if (responses.some(({ kind }) => kind === "no answer" || kind === "cluster ID mismatch")) return undefined;
    return responses.map((response, i) =>
      response.kind === "hash" ? `${response.hash.compactRevision} ${response.hash.hash}` : `member ${peers[i]!.id}`,
    );
  }

  async #compareOnce(
    peers: readonly Peer[],
    onSame: (peer: Peer) => void,
  ): Promise<("same" | "different" | undefined)[]> {
    const member = this.#member;
    const { state } = member;
    const { store } = state;
    const { revision } = store;
    // At the revision of a compaction, a peer would respond with the hash that it kept from before that compaction.
    const asked = revision === store.compactRevision ? 0 : revision;
    const own: Promise<KeyValueHash> = runHash(member, store.startHash(revision));
    const compare = async (peer: Peer) => {
      const [before, response] = await Promise.all([own, this.#hashAt(peer, asked)]);
      await member.linearizableRead();
      if (member.state !== state) return undefined;
      const result = judgeHashWindow({ before, after: store, hasNewWrite: revision > this.#firstRevision }, response);
      if (result === "same") onSame(peer);
      return result;
    };
    return await Promise.all(peers.map(compare));
  }

  /** Lets the peer catch up, and fetches its hash at a revision, or at its newest for 0. */
  async #hashAt({ peerURLs }: Peer, revision: number): Promise<PeerHashResponse> {
    try {
      if ((await this.#requests.downgradeEnabled(peerURLs)) === undefined) return { kind: "no answer" };
      const found = await this.#requests.hashKv(peerURLs, this.#member.clusterId, revision, HASH_TIMEOUT_MS);
      // Older versions of etcd do not report the hashed revision.
      const hash = { ...hashOf(found), revision: revision || found.revision };
      return { kind: "hash", hash, storeRevision: found.revision };
    } catch (error) {
      return { kind: refusalKind(error) };
    }
  }
}
