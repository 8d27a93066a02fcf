/**
 * A simulated operator for a cluster whose databases outgrow their quota. On the alarm it compacts, defragments each
 * member and disarms the alarm, despite any concurrent faults.
 */

import { AlarmAction, AlarmRequest, AlarmType, CompactionRequest } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { ignore } from "./harm-tools.ts";

const LOOK_MS = 1000;

export class RoomKeeper {
  readonly #cluster: SimulatedCluster;
  /** How often alarms were disarmed. */
  disarmed: number;
  /** The pending defragmentations, with their members. A member runs them one at a time. */
  readonly #asked: Set<{ readonly running: RunningMember }>;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.disarmed = 0;
    this.#asked = new Set();
  }

  /** The number of pending defragmentations on members that are able to respond. */
  get unanswered(): number {
    const serving = this.#cluster.alive.map(({ running }) => running);
    return [...this.#asked].filter(({ running }) => serving.includes(running)).length;
  }

  start(): void {
    this.#cluster.world.setTimer(LOOK_MS, () => {
      this.#look();
      this.start();
    });
  }

  #look(): void {
    const { leader, alive } = this.#cluster;
    const member = leader?.running?.member;
    const raised = member?.state.alarms.get(AlarmType.NOSPACE) ?? [];
    if (member === undefined || raised.length === 0) return;
    // Compacts below the newest revision: members cache the hash of a compacted revision, and the final check requests
    // the hash of the newest.
    const revision = member.state.store.revision - 1;
    member.proposer
      .request(RequestField.Compaction, CompactionRequest.encode({ revision, physical: false }))
      .catch(ignore);
    for (const { running } of alive) this.#defragment(running!);
    for (const { memberID, alarm } of raised) {
      const request = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, memberID, alarm });
      member.proposer.request(RequestField.Alarm, request).then(() => {
        this.disarmed++;
      }, ignore);
    }
  }

  #defragment(running: RunningMember): void {
    const asked = { running };
    const answered = (): void => void this.#asked.delete(asked);
    this.#asked.add(asked);
    running.maintenance.defragment().then(answered, answered);
  }
}
