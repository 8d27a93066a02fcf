/**
 * Polls the other voters for the state of their disks, while this member is damaged or its files have vanished.
 * Rejecting clients and transferring the leadership only help if an intact voter is up. A healthy member sends no
 * requests.
 */
import type { Member } from "../../../core/membership/member.ts";
import type { Timer } from "../../../io/clock.ts";
import type { DiskState } from "../../../net/peer/peer-server.ts";
import type { MemberHost } from "../member-host.ts";
import type { PeerRequests } from "../peer-transport.ts";
import type { Job } from "../upkeep/job.ts";

const POLL_MS = 500;

type Parts = Pick<MemberHost, "clock" | "logger" | "memberId" | "clusterId" | "state" | "damage" | "misplacement"> & {
  readonly peers: Pick<MemberHost["peers"], "activeSinceMs">;
};

export class VoterDisks implements Job {
  /** Called with each response, and when a request has failed. */
  onResponse: (() => void) | undefined;
  readonly #member: Parts;
  readonly #requests: Pick<PeerRequests, "diskState">;
  /**
   * Each voter's latest response since this member became damaged. `unknown` stands for etcd, an earlier etcd-ts
   * release, or a failed request.
   */
  readonly #states: Map<bigint, DiskState | "unknown">;
  readonly #inFlight: Set<bigint>;
  #timer: Timer | undefined;
  #wasLastResort: boolean;

  constructor(member: Parts, requests: Pick<PeerRequests, "diskState">) {
    this.onResponse = undefined;
    this.#member = member;
    this.#requests = requests;
    this.#states = new Map();
    this.#inFlight = new Set();
    this.#timer = undefined;
    this.#wasLastResort = false;
  }

  start(): void {
    this.#timer = this.#member.clock.setRepeating(POLL_MS, this.#pollAll);
    this.#member.damage.onChange.add(this.#pollAll);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#member.damage.onChange.delete(this.#pollAll);
  }

  /** True if another voter is connected and has not reported damage. */
  get hasAlternative(): boolean {
    return this.#connected().some(({ id }) => !this.#isDamaged(id));
  }

  /** True if some connected voter has not responded yet. */
  get isAwaitingResponse(): boolean {
    return this.#connected().some(({ id }) => !this.#states.has(id));
  }

  /**
   * Returns the connected voters that would be no better as leader than this damaged member, or that have not responded
   * yet.
   */
  unfitSuccessors(): bigint[] {
    const isUnfit = (id: bigint): boolean =>
      this.#member.damage.isOutvoted
        ? this.#states.get(id) === "outvoted" || this.#isMisplaced(id)
        : this.#isDamaged(id);
    return this.#connected().flatMap(({ id }) => (!this.#states.has(id) || isUnfit(id) ? [id] : []));
  }

  /**
   * True if the voter has responded and has not reported its files missing. A voter with damaged files counts, since it
   * still votes.
   */
  keepsFiles(id: bigint): boolean {
    return this.#states.has(id) && !this.#isMisplaced(id);
  }

  #isMisplaced(id: bigint): boolean {
    return this.#states.get(id) === "misplaced";
  }

  #isDamaged(id: bigint): boolean {
    const state = this.#states.get(id);
    return state === "damaged" || state === "outvoted" || state === "misplaced";
  }

  #connected(): Member[] {
    const { memberId, peers, state } = this.#member;
    return state.cluster.votingMembers().filter(({ id }) => id !== memberId && peers.activeSinceMs(id) !== undefined);
  }

  readonly #pollAll = (): void => {
    const { damage, logger, misplacement, peers } = this.#member;
    if (damage.current === undefined && misplacement === undefined) {
      this.#states.clear();
      this.#wasLastResort = false;
      return;
    }
    // Forget that a disconnected voter's files were missing: it may come back as a server that does not support this
    // request.
    for (const id of this.#states.keys())
      if (this.#isMisplaced(id) && peers.activeSinceMs(id) === undefined) this.#states.delete(id);
    const isLastResort = damage.current !== undefined && !damage.isOutvoted && !this.hasAlternative;
    if (isLastResort !== this.#wasLastResort && damage.current !== undefined)
      logger.warn(
        isLastResort
          ? "no intact voter is up; this member keeps serving what is intact"
          : "this member refuses its clients again",
      );
    this.#wasLastResort = isLastResort;
    for (const voter of this.#connected()) if (!this.#inFlight.has(voter.id)) void this.#poll(voter);
  };

  async #poll({ id, peerURLs }: Member): Promise<void> {
    this.#inFlight.add(id);
    const state = await this.#requests.diskState(peerURLs, { clusterId: this.#member.clusterId, memberId: id });
    this.#inFlight.delete(id);
    // Keep a voter's "misplaced" state (its files are missing) after a failed request, which does not prove that the
    // files are back.
    if (state !== undefined || !this.#isMisplaced(id)) this.#states.set(id, state ?? "unknown");
    this.onResponse?.();
  }
}
