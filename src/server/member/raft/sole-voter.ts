/**
 * The only voter has nobody to wait for: it stands for election as soon as raft lets it. etcd fast-forwards its ticks
 * instead and still waits a random part of an election timeout (ADR 0003).
 */
import { idHex } from "../../../base/bytes.ts";
import { NONE } from "../../../core/raft/types.ts";
import type { Logger } from "../../../io/logger.ts";
import type { RaftDriver } from "./raft-driver.ts";

export class SoleVoter {
  readonly #memberId: bigint;
  readonly #driver: RaftDriver;
  readonly #logger: Logger;
  #campaigned: boolean;

  constructor(options: { memberId: bigint; driver: RaftDriver; logger: Logger }) {
    this.#memberId = options.memberId;
    this.#driver = options.driver;
    this.#logger = options.logger;
    this.#campaigned = false;
  }

  /** To be called when the member starts and whenever entries were applied; stands at most once. */
  campaignIfAlone(): void {
    const { node } = this.#driver;
    if (this.#campaigned || node.leader !== NONE) return;
    const { config, applied, hardState } = node.status();
    // Raft refuses while a change of the membership waits to be applied, as those of a new cluster do.
    if (applied < hardState.commit) return;
    const { voters, votersOutgoing } = config.confState();
    if (voters.length !== 1 || voters[0] !== this.#memberId || votersOutgoing.length > 0) return;
    this.#campaigned = true;
    this.#logger.info("started as single-node; standing for election at once", {
      "local-member-id": idHex(this.#memberId),
    });
    this.#driver.campaign();
  }
}
