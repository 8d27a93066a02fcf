/**
 * Implements --join-incarnation, a value that identifies one instance ("incarnation") of a pod: a removed member stays
 * out while the same pod restarts, and joins again in a new pod.
 *
 * The member's record has the last incarnation in which the data belonged to a cluster member, and whether
 * the cluster has removed that member. A removal is committed by a quorum that has every acknowledged write, so the
 * data can be set aside (moved to the `set-aside` folder) without a running cluster. The member is then empty, and
 * cannot block a restore.
 */
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ignoreFileError } from "../../base/io/discard.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { readMarker, writeMarker } from "../../recovery/markers/marker-file.ts";
import { asidePath } from "../../recovery/markers/set-aside.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import type { IncarnationRecord } from "../../recovery/rules/markers.ts";
import type { JoinEnvironment } from "./join-environment.ts";
import { setDataAside } from "./set-aside.ts";

/** A running member's identity, and whether it is ready, stopping or removed. */
type MemberLifecycle = Pick<Member, "clusterId" | "memberId" | "ready" | "isStopping" | "isRemoved">;

/**
 * Creates the job that keeps the recorded incarnation up to date. `isNew` is true if this process has just obtained the
 * member's ID.
 */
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
      // Record the removal here: the database may never apply it, and the cluster may be gone by the next start.
      if (member.isRemoved) await recordRemoval(environment, member);
    },
  };
}

export async function recordRemoval(environment: JoinEnvironment, { clusterId, memberId }: Owner): Promise<void> {
  const { joinIncarnation } = environment.config;
  if (joinIncarnation === "") return;
  const stored = await readMarker(environment, "incarnation").catch(ignoreFileError);
  // Treat a damaged record as belonging to the current incarnation, so that damage cannot trigger a rejoin.
  const incarnation = stored?.state === "absent" ? "" : (stored?.value?.incarnation ?? joinIncarnation);
  await save(environment, { incarnation, clusterId, memberId, isRemoved: true });
}

/** Sets aside the data of a member that was removed in another incarnation. */
export async function readmit(environment: JoinEnvironment, record: Owner): Promise<void> {
  const { logger } = environment;
  await recordRemoval(environment, record);
  await deleteSupersededCopies(environment, record.clusterId);
  const path = await setDataAside(environment, "removal", { ...record, peerUrls: [] });
  logger.warn("set this member's data aside", {
    reason: "its cluster has removed it, and --join-incarnation has changed",
    path,
    "previous-member-id": idHex(record.memberId),
  });
}

/**
 * True if the flags let a removed member rejoin in a new incarnation. It must know other members, or it would found a
 * second cluster.
 */
export function mayBeReadmitted(
  config: Pick<MemberConfig, "join" | "initialCluster" | "joinIncarnation" | "forceNewCluster">,
): boolean {
  const knowsOthers = config.join.length > 0 || config.initialCluster.size > 1;
  return config.joinIncarnation !== "" && knowsOthers && !config.forceNewCluster;
}

/**
 * Deletes the data that was set aside after earlier removals from the same cluster. Repeated scaling would otherwise
 * fill the volume.
 */
async function deleteSupersededCopies(environment: JoinEnvironment, clusterId: bigint): Promise<void> {
  const { config, fileSystem, logger, removeTree } = environment;
  const folder = asidePath(config.dataDir);
  if (removeTree === undefined || (await fileSystem.stat(folder)) === undefined) return;
  for (const name of (await fileSystem.list(folder)).filter((each) => /^\d+$/.test(each))) {
    const path = `${folder}/${name}`;
    const record = (await readMarker({ fileSystem, dirs: { root: path } }, "incarnation").catch(ignoreFileError))
      ?.value;
    if (record?.isRemoved !== true || record.clusterId !== clusterId) continue;
    if (config.walDir !== "") await removeTree(asidePath(config.walDir, name));
    // Delete the record last, so that the next start repeats an interrupted deletion.
    for (const part of ["/member/wal", "/member/snap", ""]) await removeTree(path + part);
    logger.info("deleted data that was set aside", { reason: "a later copy from its cluster replaces it", path });
  }
}

/**
 * Records the incarnation. A file error, such as a full disk, is only logged: this is not worth stopping a
 * member.
 */
async function save(environment: JoinEnvironment, record: IncarnationRecord): Promise<void> {
  const { logger } = environment;
  await writeMarker(environment, "incarnation", record).catch((error: unknown) => {
    ignoreFileError(error);
    logger.warn("failed to record --join-incarnation", { error: reasonOf(error) });
  });
}
