/**
 * Automatic compaction, which runs only on the leader (etcd server/etcdserver/api/v3compactor).
 *
 * - periodic: the interval is the retention period, but at most one hour. The revision is sampled ten times per
 *   interval. Once per interval, the store is compacted to the revision sampled one retention period ago.
 * - revision: every five minutes, all but the newest `retention` revisions are compacted.
 */

import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { CompactionRequest } from "../../../base/proto/generated/rpc.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { AutoCompactionPolicy } from "../config/compaction-policy.ts";
import type { MemberHost } from "../member-host.ts";

export interface CompactionTarget {
  revision(): number;
  isLeader(): boolean;
  compact(revision: number): Promise<void>;
}

const HOUR_MS = 3_600_000;
const REVISION_INTERVAL_MS = 300_000;

export class AutoCompaction {
  readonly #policy: AutoCompactionPolicy;
  readonly #target: CompactionTarget;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #samples: number[] = [];
  #timer: Timer | undefined;
  #lastRevision = 0;
  #lastSuccessMs: number;
  #waitMs: number;
  #running = false;

  constructor(options: { policy: AutoCompactionPolicy; target: CompactionTarget; clock: Clock; logger: Logger }) {
    this.#policy = options.policy;
    this.#target = options.target;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#lastSuccessMs = options.clock.now();
    this.#waitMs = options.policy.mode === "periodic" ? options.policy.retentionMs : 0;
  }

  start(): void {
    const policy = this.#policy;
    if (policy.mode === "revision") {
      this.#timer = this.#clock.setRepeating(REVISION_INTERVAL_MS, () => {
        this.#compactTo(this.#target.revision() - policy.retentionRevisions);
      });
      return;
    }
    const intervalMs = Math.min(policy.retentionMs, HOUR_MS);
    const sampleMs = intervalMs / 10;
    const samplesMax = Math.floor(policy.retentionMs / sampleMs) + 1;
    const sample = (): void => {
      this.#samples.push(this.#target.revision());
      if (this.#samples.length > samplesMax) this.#samples.shift();
    };
    sample();
    this.#timer = this.#clock.setRepeating(sampleMs, () => {
      const oldest = this.#samples[0] ?? 0;
      if (
        this.#target.isLeader() &&
        this.#clock.now() - this.#lastSuccessMs >= this.#waitMs &&
        oldest !== this.#lastRevision
      ) {
        // The first compaction waits for a whole retention period, later ones for an interval.
        this.#waitMs = intervalMs;
        this.#compactTo(oldest);
      }
      sample();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #compactTo(revision: number): void {
    if (this.#running || !this.#target.isLeader() || revision <= 0 || revision === this.#lastRevision) return;
    this.#running = true;
    this.#logger.info(`starting auto ${this.#policy.mode} compaction`, { revision });
    this.#target.compact(revision).then(
      () => this.#done(revision),
      (error: unknown) => {
        if (error instanceof EtcdError && error.kind === "Compacted") this.#done(revision);
        else {
          this.#running = false;
          this.#logger.warn(`failed auto ${this.#policy.mode} compaction`, { revision, error: reasonOf(error) });
        }
      },
    );
  }

  #done(revision: number): void {
    this.#running = false;
    this.#lastRevision = revision;
    this.#lastSuccessMs = this.#clock.now();
    this.#logger.info(`completed auto ${this.#policy.mode} compaction`, { revision });
  }
}

type CompactionHost = Pick<MemberHost, "clock" | "config" | "isLeader" | "logger" | "proposer" | "state" | "tracer">;

/** Returns the member's compaction job, or undefined if automatic compaction is not configured. */
export function autoCompactionOf(member: CompactionHost): AutoCompaction | undefined {
  const { clock, config, logger, proposer, tracer } = member;
  if (config.autoCompaction === undefined) return undefined;
  return new AutoCompaction({
    policy: config.autoCompaction,
    clock,
    logger,
    target: {
      revision: () => member.state.store.revision,
      isLeader: () => member.isLeader,
      compact: async (revision) => {
        const span = tracer?.root("compact", ["is_physical", false, "rev", revision]);
        const request = CompactionRequest.encode({ revision });
        try {
          await proposer.request(RequestField.Compaction, request, { identity: member.state.auth.rootInfo(), span });
        } finally {
          span?.end();
        }
      },
    },
  });
}
