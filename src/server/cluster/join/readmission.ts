/**
 * --join-incarnation: a removed member stays out while its pod restarts, and joins again in a new pod.
 *
 * `member/incarnation.json` names the last incarnation in which the data was a member's, and whether the cluster has
 * removed that member. A removal is committed by a quorum that has every acknowledged write, so setting the data aside
 * needs no running cluster. The member is then empty, and cannot hold up a restore.
 */
import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Owner } from "../../../core/start/facts.ts";
import type { IncarnationRecord } from "../../../core/start/markers.ts";
import { passFileError } from "../../../io/discard.ts";
import { readMarker, writeMarker } from "../../../storage/marker-file.ts";
import { asidePath } from "../../../storage/set-aside.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Member } from "../../member/member.ts";
import type { Job } from "../../member/upkeep/job.ts";
import type { JoinEnvironment } from "./join-environment.ts";
import { setDataAside } from "./set-aside.ts";

/** A running member's identity, and whether it is ready, stopping or removed. */
type MemberLifecycle = Pick<Member, "clusterId" | "memberId" | "ready" | "isStopping" | "isRemoved">;

/** Keeps the record current. `isNew`: this process has just obtained the member's ID. */
export async function incarnationJob(
  environment: JoinEnvironment,
  member: MemberLifecycle,
  isNew: boolean,
): Promise<Job> {
  const { clusterId, memberId } = member;
  const record = { incarnation: environment.config.joinIncarnation, clusterId, memberId, isRemoved: false };
  if (isNew) await save(environment, record);
  let saving: Promise<void> | undefined;
  return {
    start() {
      void member.ready.then(() => {
        if (!isNew && !member.isStopping) saving = save(environment, record);
      });
    },
    async stop() {
      await saving;
      // The database may never learn of the removal, and its cluster may be gone by the next start.
      if (member.isRemoved) await recordRemoval(environment, member);
    },
  };
}

export async function recordRemoval(environment: JoinEnvironment, { clusterId, memberId }: Owner): Promise<void> {
  const { joinIncarnation } = environment.config;
  if (joinIncarnation === "") return;
  const stored = await readMarker(environment, "incarnation").catch(passFileError);
  // A damaged record must not pass for one of another incarnation.
  const incarnation = stored?.state === "absent" ? "" : (stored?.value?.incarnation ?? joinIncarnation);
  await save(environment, { incarnation, clusterId, memberId, isRemoved: true });
}

/** Sets aside the data of a member that was removed in another incarnation. */
export async function readmit(environment: JoinEnvironment, record: Owner): Promise<void> {
  const { logger } = environment;
  await recordRemoval(environment, record);
  await deleteSupersededCopies(environment, record.clusterId);
  const path = await setDataAside(environment, { ...record, members: [] }, [], { wasRemoved: true });
  logger.warn("set this member's data aside", {
    reason: "its cluster has removed it, and --join-incarnation has changed",
    path,
    "previous-member-id": idHex(record.memberId),
  });
}

/** A member that knows no other would found a second cluster. */
export function mayBeReadmitted(config: MemberConfig): boolean {
  const knowsOthers = config.join.length > 0 || config.initialCluster.size > 1;
  return config.joinIncarnation !== "" && knowsOthers && !config.forceNewCluster;
}

/** Copies from earlier removals by the same cluster. Repeated scaling would fill the volume with them. */
async function deleteSupersededCopies(environment: JoinEnvironment, clusterId: bigint): Promise<void> {
  const { config, fileSystem, logger, removeTree } = environment;
  const folder = asidePath(config.dataDir);
  if (removeTree === undefined || (await fileSystem.stat(folder)) === undefined) return;
  for (const name of (await fileSystem.list(folder)).filter((each) => /^\d+$/.test(each))) {
    const path = `${folder}/${name}`;
    const record = (await readMarker({ fileSystem, dirs: { root: path } }, "incarnation").catch(passFileError))?.value;
    if (record?.isRemoved !== true || record.clusterId !== clusterId) continue;
    if (config.walDir !== "") await removeTree(asidePath(config.walDir, name));
    // The record goes last: until then, a crash leads here again.
    for (const part of ["/member/wal", "/member/snap", ""]) await removeTree(path + part);
    logger.info("deleted data that was set aside", { reason: "a later copy from its cluster replaces it", path });
  }
}

/** A full disk must not stop a member for this file. */
async function save(environment: JoinEnvironment, record: IncarnationRecord): Promise<void> {
  const { logger } = environment;
  await writeMarker(environment, "incarnation", record).catch((error: unknown) => {
    passFileError(error);
    logger.warn("failed to record --join-incarnation", { error: reasonOf(error) });
  });
}
