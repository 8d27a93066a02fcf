/** A planned state of a backup archive as the source of a restore. */

import { ConfChangeType, type Entry } from "../../../base/proto/generated/raft.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { parseConfChangeContext } from "../../../etcd/state/membership/conf-change-context.ts";
import { changesIn } from "../../../etcd/state/membership/logged-roles.ts";
import type { Member } from "../../../etcd/state/membership/member.ts";
import { type Archive, orObjectError, type StoredSegment } from "../archive/archive.ts";
import { ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import type { ProgressOptions } from "./log-replay.ts";
import { bumpAbove } from "./new-revision.ts";
import type { LaterChanges, RestoreSource } from "./restore-options.ts";
import type { RestorePlan } from "./restore-plan.ts";
import { buildDatabase, type Reached } from "./snapshot-at.ts";

export interface BackupSource extends RestoreSource {
  /** The state that `fill` has reached. */
  reached(): Reached;
}

export function backupSource(
  environment: ToolEnvironment,
  archive: Archive,
  plan: RestorePlan,
  options: ProgressOptions = {},
): BackupSource {
  let reached: Reached | undefined;
  return {
    async fill(path) {
      reached = await buildDatabase(environment, archive, plan, path, options);
    },
    reached: () => reached!,
    origin: (addresses) => ({ ...plan.origin, addresses }),
    clusterId: plan.history.clusterId,
    seenRevision: plan.highestRevision,
    laterChanges: () => readLaterChanges(archive, plan, reached!.index, options),
  };
}

/** Returns the amount that raises the revision above the whole archive, for members that must agree on it first. */
export function archiveBump({ highestRevision, point }: RestorePlan): number {
  return bumpAbove({ latest: point.revision, seen: highestRevision });
}

async function readLaterChanges(
  archive: Archive,
  { history }: RestorePlan,
  index: number,
  { onProgress }: ProgressOptions,
): Promise<LaterChanges> {
  const removedIds = new Set<bigint>();
  const added: Member[] = [];
  for await (const entries of readLaterEntries(archive, history, index)) {
    for (const { type, nodeId, context } of changesIn(entries)) {
      if (type === ConfChangeType.ConfChangeRemoveNode) removedIds.add(nodeId);
      else added.push(...[parseConfChangeContext(context)?.member ?? []].flat());
    }
    onProgress?.(`looking for later membership changes: entry ${entries.at(-1)!.index} of ${history.end.index}`);
  }
  return { removedIds, added: added.filter((member) => !removedIds.has(member.id)) };
}

/**
 * Yields a backup history's entries after `index`, in batches that are not empty. Skips damaged objects, which may be
 * the very reason for restoring an earlier state.
 */
export async function* readLaterEntries(
  archive: Archive,
  { id, end }: Pick<RestorePlan["history"], "id" | "end">,
  index: number,
): AsyncGenerator<Entry[]> {
  if (index >= end.index) return;
  const isWanted = (stored: StoredSegment): boolean => stored.index > Math.max(index, stored.afterIndex);
  const query = { history: id, from: { index: index + 1, timeMs: 0 }, untilIndex: end.index, isWanted };
  for await (const { stored, read } of readLog(archive, query)) {
    const segments = isWanted(stored) ? await read() : [];
    for (const segment of segments instanceof ObjectError ? [] : segments) {
      const decoded = await orObjectError(archive.decodeSegment(segment));
      const entries = decoded instanceof ObjectError ? [] : decoded.entries.filter((entry) => entry.index > index);
      if (entries.length > 0) yield entries;
    }
  }
}
