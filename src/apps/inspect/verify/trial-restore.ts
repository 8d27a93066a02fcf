/** A trial restore: one state of a backup, restored into a temporary file, with the facts that show what it holds. */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { ReplayedDatabase } from "../../../etcd/member/bootstrap/replayed-database.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import type { KeyValueHash } from "../../../etcd/state/mvcc/hash.ts";
import type { Archive } from "../../../recovery/backup/archive/archive.ts";
import { UNKNOWN_ANCHOR } from "../../../recovery/backup/archive/entries.ts";
import type { Point } from "../../../recovery/backup/archive/object-names.ts";
import { momentText } from "../../../recovery/backup/moment.ts";
import { type ProgressOptions, replayLog } from "../../../recovery/backup/restore/log-replay.ts";
import type { RestorePlan } from "../../../recovery/backup/restore/restore-plan.ts";
import { buildDatabase } from "../../../recovery/backup/restore/snapshot-at.ts";
import { NOT_KUBERNETES } from "../grouping.ts";
import { DatabaseSource } from "../source/database-source.ts";
import { ALL_KEYS } from "../source/key-span.ts";
import type { Source } from "../source/source.ts";
import { spaceUsage } from "../space-usage.ts";

export interface Contents {
  readonly keys: number;
  /** The keys of each Kubernetes resource or, without Kubernetes, of each prefix. The largest count comes first. */
  readonly kinds: readonly { readonly name: string; readonly keys: number }[];
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
}

export interface Restored extends Contents {
  readonly history: string;
  readonly clusterId: string;
  readonly time: string;
  readonly revision: number;
  readonly index: number;
  /** The hash that HashKV returns for `revision`, on a member that last compacted at `compactRevision`. */
  readonly hash: number;
  readonly compactRevision: number;
  /** The time to download the base, replay the log and open the result. */
  readonly durationMs: number;
  readonly warnings: readonly string[];
}

export interface TrialOptions extends ProgressOptions {
  readonly environment: ToolEnvironment;
  readonly archive: Archive;
  readonly plan: RestorePlan;
  /** The temporary database file, which the caller removes. */
  readonly path: string;
}

export class TrialRestore {
  readonly restored: Restored;
  readonly database: ReplayedDatabase;
  readonly #options: TrialOptions;

  private constructor(restored: Restored, database: ReplayedDatabase, options: TrialOptions) {
    this.restored = restored;
    this.database = database;
    this.#options = options;
  }

  /** Restores with the code of `backup restore`, and opens the resulting file. Rejects with ToolError. */
  static async run(options: TrialOptions): Promise<TrialRestore> {
    const { environment, archive, plan, path, onProgress } = options;
    const { clock } = environment;
    const startMs = clock.now();
    const reached = await buildDatabase(environment, archive, plan, path, { onProgress, refusesWrongHash: true });
    const source = await DatabaseSource.open(environment, path, { kind: "archive" });
    const durationMs = Math.round(clock.now() - startMs);
    onProgress?.("counting the restored keys");
    const contents = await withClosing(source, () => contentsOf(source));
    const database = await ReplayedDatabase.open(environment, path);
    try {
      const { hash, compactRevision } = await hashOf(database);
      const { history, revision, index, timeMs, warnings } = reached;
      const state = { history, clusterId: plan.history.clusterId, time: momentText(timeMs), revision, index };
      return new TrialRestore(
        { ...state, hash, compactRevision, ...contents, durationMs, warnings },
        database,
        options,
      );
    } catch (error) {
      await database.close();
      throw error;
    }
  }

  /** Applies the later entries of the same backup history. {@link restored} does not change. */
  async replayTo({ index }: Point): Promise<void> {
    const { archive, plan, onProgress } = this.#options;
    const { database } = this;
    const reached = { ...plan.point, index: database.index, revision: database.revision, anchor: UNKNOWN_ANCHOR };
    const base = { ...plan.bases.at(-1)!, ...reached };
    await replayLog(archive, database, { history: plan.history.id, base, untilIndex: index, onProgress });
  }

  close(): Promise<void> {
    return this.database.close();
  }
}

/** Hashes the newest revision. With a later `compactRevision` than its own, hashes as if it had compacted there. */
export async function hashOf({ store, backend }: ReplayedDatabase, compactRevision?: number): Promise<KeyValueHash> {
  const reader = await backend.pin();
  const job = store.startHash(0, compactRevision);
  try {
    job.prepare(Number.POSITIVE_INFINITY);
    await reader.scanSlices(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
    return job.result;
  } finally {
    job.close();
    reader.release();
  }
}

async function contentsOf(source: Source): Promise<Contents> {
  const byResource = await spaceUsage(source, { by: "resource" });
  const isKubernetes = byResource.groups.some(({ name, keys }) => name !== NOT_KUBERNETES && keys > 0);
  const { groups, others } = isKubernetes ? byResource : await spaceUsage(source);
  const { users, roles } = await source.access();
  return {
    keys: await source.count(ALL_KEYS),
    kinds: [...groups.toSorted((a, b) => b.keys - a.keys), others]
      .filter(({ keys }) => keys > 0)
      .map(({ name, keys }) => ({ name: name || "(top level)", keys })),
    leases: (await source.leaseIds()).length,
    users: users.length,
    roles: roles.length,
  };
}
