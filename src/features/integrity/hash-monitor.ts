/**
 * Compares this member's newest compaction hash with its peers', and reports a mismatch without raising an alarm. If a
 * majority of the voters disagrees with this member, it is marked as damaged, unless etcd's own corruption checks are
 * enabled. Every member runs this, because the leader may be a Go etcd that does not. Only `corruption-checker.ts`
 * raises the CORRUPT alarm.
 */
import { idHex } from "../../base/bytes.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import { judgeCompactHash, uncheckedHashes } from "../../etcd/state/corruption/compact-hash-check.ts";
import type { PeerHash } from "../../etcd/state/corruption/peer-hash.ts";
import { hashStanding } from "../../etcd/state/corruption/voter-hashes.ts";
import type { Member as ClusterMember } from "../../etcd/state/membership/member.ts";

/**
 * The maximum number of attempts per compaction. A peer that has restarted since the compaction must read its whole
 * database for each request.
 */
const ATTEMPTS_MAX = 3;

type HashMonitorHost = Pick<Member, "logger" | "metrics" | "memberId" | "clusterId" | "state" | "config" | "damage">;

export class HashMonitor {
  readonly #member: HashMonitorHost;
  readonly #requests: Pick<PeerRequests, "hashKv">;
  #checkedRevision = 0;
  #attempts = 0;

  constructor(member: HashMonitorHost, requests: Pick<PeerRequests, "hashKv">) {
    this.#member = member;
    this.#requests = requests;
  }

  async check(): Promise<void> {
    const { logger, metrics, memberId, state, config, damage } = this.#member;
    const [own] = uncheckedHashes(state.store.hashes.list(), this.#checkedRevision);
    if (own === undefined) return;
    const others = state.cluster.members().filter(({ id }) => id !== memberId);
    const hashes = await Promise.all(others.map((peer) => this.#ask(peer, own.revision)));
    const { verdict } = judgeCompactHash(memberId, own, hashes);
    if (verdict.kind === "incomplete" && ++this.#attempts < ATTEMPTS_MAX) return;
    this.#checkedRevision = own.revision;
    this.#attempts = 0;
    if (verdict.kind === "incomplete") return;
    metrics.maintenance.hashChecks++;
    metrics.maintenance.hasHashMismatch = verdict.kind === "mismatch";
    if (verdict.kind !== "mismatch") return;
    logger.error("the members' compaction hashes differ; replace the member that disagrees with the majority", {
      revision: own.revision,
      "has-majority": verdict.hasQuorum,
      "differing-member-ids": verdict.dissenting.flatMap(({ memberIds }) => memberIds.map(idHex)),
    });
    if (config.corruptCheckTimeMs > 0 || config.features.CompactHashCheck || this.#member.state !== state) return;
    const ofVoters = hashes.filter((_, i) => !others[i]!.isLearner);
    const voterHashes = ofVoters.map(({ response: answer }) => (answer.kind === "hash" ? answer.hash : undefined));
    if (hashStanding(own, !state.cluster.isLocalMemberLearner, voterHashes) === "outvoted")
      damage.outvote(own.revision);
  }

  #ask({ id: memberId, peerURLs }: ClusterMember, revision: number): Promise<PeerHash> {
    return this.#requests.hashKv(peerURLs, this.#member.clusterId, revision).then(
      (found): PeerHash => ({
        memberId,
        response: { kind: "hash", hash: { ...found, revision }, storeRevision: found.revision },
      }),
      (): PeerHash => ({ memberId, response: { kind: "no answer" } }),
    );
  }
}
