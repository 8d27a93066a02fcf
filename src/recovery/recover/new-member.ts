/** The source and the directories of the member that a recovery writes. */
import { realpath } from "node:fs/promises";
import { basename, dirname, join, sep } from "node:path";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parseUrlList } from "../../base/go/go-url.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { Origin } from "../backup/lineage/origin.ts";
import type { NamedByFlags, RestoreSource } from "../backup/restore/restore-options.ts";
import { requireVacant, requireVacantLog } from "../offline/snapshot/restore-staging.ts";
import { type ReachedState, writeMemberDatabase } from "./member-state.ts";
import type { RecoveryPlan } from "./recovery-plan.ts";

/**
 * Throws ToolError if the new member's directories cannot be used, or lie within one of the `inputs`, which a recovery
 * never changes.
 */
export async function checkNewMember(
  { fileSystem }: ToolEnvironment,
  { dataDir, walDir, peerURLs }: NamedByFlags,
  inputs: readonly string[],
): Promise<void> {
  const urls = parseUrlList(peerURLs);
  if (!urls.ok) throw new ToolError(`--initial-advertise-peer-urls: ${urls.reason}`);
  for (const output of walDir === "" ? [dataDir] : [dataDir, walDir])
    for (const input of inputs)
      if (join(await resolved(output), sep).startsWith(join(await resolved(input), sep)))
        throw new ToolError(`${goQuote(output)} is within ${goQuote(input)}: recovery never changes its inputs`);
  await requireVacant(fileSystem, dataDir);
  if (walDir !== "") await requireVacantLog(fileSystem, walDir, dataDir);
}

/** Resolves the symbolic links in the part of the path that exists. */
export function resolved(path: string): Promise<string> {
  const parent = dirname(path);
  return realpath(path).catch(async () => (parent === path ? path : join(await resolved(parent), basename(path))));
}

export interface RecoverySource extends RestoreSource {
  /** The state that `fill` has reached. */
  reached(): ReachedState;
}

export function recoverySource(environment: ToolEnvironment, plan: RecoveryPlan): RecoverySource {
  let reached: ReachedState | undefined;
  return {
    async fill(path) {
      reached = await writeMemberDatabase(environment, plan.chosen, path);
    },
    reached: () => reached!,
    // No addresses: a recovery has checked that the old cluster is down, so it replaces that cluster wherever it runs.
    origin: () => recoveryOrigin(plan, reached!.revision),
    clusterId: plan.clusterId?.toString(16),
    seenRevision: plan.archive?.highestRevision,
  };
}

/**
 * Returns the record of where the recovered data came from (`origin.ts`): it continues the backup history (series of
 * backups) that the archive or the directories name. The operator has accepted the possible losses that the recovery
 * plan lists.
 */
function recoveryOrigin({ archive, directories, chosen }: RecoveryPlan, revision: number): Origin {
  const newestFirst = [...directories.filter((each) => each === chosen), ...directories];
  const history = archive?.history ?? newestFirst.find((each) => each.history !== undefined)?.history;
  if (history === undefined) return { kind: "snapshot" };
  return {
    kind: "restore",
    sightings: [],
    ...archive?.origin,
    parent: { history, index: chosen.last.index, revision },
  };
}
