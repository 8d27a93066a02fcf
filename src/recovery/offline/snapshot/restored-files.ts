/**
 * Writes the files of a restored member, in the state that a founding member of a new cluster has after its first
 * entries: the database with the new members in place of the old ones, a WAL that adds the new members at term 1, and a
 * Raft snapshot of that state. Source of behaviour: etcd etcdutl/snapshot/v3_snapshot.go (Restore).
 */

import { assert } from "../../../base/assert.ts";
import { idHex } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { parseUrlList } from "../../../base/go/go-url.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { joinPath } from "../../../base/io/join-path.ts";
import { Metadata } from "../../../base/proto/generated/etcdserver.ts";
import { ConfChange, Entry, EntryType } from "../../../base/proto/generated/raft.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { parentOf } from "../../../base/text/parent-path.ts";
import { changing } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { BoltBackend } from "../../../etcd/disk/bolt/backend.ts";
import { makeDurableDirectory } from "../../../etcd/disk/data-dir.ts";
import { Snapshotter } from "../../../etcd/disk/snap/snapshotter.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { Wal } from "../../../etcd/disk/wal/wal.ts";
import { bootstrapRefusal } from "../../../etcd/member/peer/verify-bootstrap.ts";
import { AlarmStore } from "../../../etcd/state/alarm/alarm-store.ts";
import { saveConsistentIndex } from "../../../etcd/state/apply/consistent-index.ts";
import { staticMembers } from "../../../etcd/state/membership/bootstrap-members.ts";
import { addChange } from "../../../etcd/state/membership/conf-change-context.ts";
import { confStateOf } from "../../../etcd/state/membership/conf-state-json.ts";
import type { Member } from "../../../etcd/state/membership/member.ts";
import { parseUrlsMap } from "../../../etcd/state/membership/member-urls.ts";
import { saveMember, trimMembership } from "../../../etcd/state/membership/membership-store.ts";
import { encodeV2Membership } from "../../../etcd/state/membership/v2-snapshot.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { writeScheduledCompact } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { revisionKey } from "../../../etcd/state/mvcc/revision-key.ts";
import { handOver, ownerOf } from "../ownership.ts";

const TERM = 1;

export interface NewCluster {
  readonly members: readonly Member[];
  readonly clusterId: bigint;
  readonly local: Member;
}

export interface RevisionBump {
  /** The revision of the last entry in the database. */
  readonly latest: number;
  /** The amount to add to it. All earlier revisions are then marked as compacted. 0 disables both. */
  readonly amount: number;
}

/** Gives the new files to the owner of the data directory. `dataRoot` and `logRoots` come from {@link firstMissing}. */
export async function handOverMember(
  environment: ToolEnvironment,
  paths: Record<"dataDir" | "dataRoot", string> & Record<"logRoots" | "added", readonly string[]>,
): Promise<void> {
  const { dataDir, dataRoot, logRoots, added } = paths;
  const owner = await ownerOf(environment, dataDir);
  if (owner !== undefined) await handOver(environment, [joinPath(dataDir, "member"), ...logRoots, ...added], owner);
  if (owner?.uid === 0 && process.geteuid?.() === 0)
    environment.logger.warn(
      `the files belong to root. If etcd runs as another user, run: ${shellCommand(changing`chown -R USER: ${dataRoot} ${logRoots}`)}`,
    );
}

/** Returns the topmost directory that creating `path` would create, or `path` itself if it exists. */
export async function firstMissing(environment: ToolEnvironment, path: string): Promise<string> {
  const parent = parentOf(path);
  const hasParent = parent === path || (await environment.fileSystem.stat(parent)) !== undefined;
  return hasParent ? path : await firstMissing(environment, parent);
}

/** Derives the members and IDs from etcd's flags, as etcd does. Throws ToolError if the flags are invalid. */
export async function clusterFromFlags(
  environment: ToolEnvironment,
  options: Readonly<Record<"name" | "initialCluster" | "initialClusterToken", string>> & Pick<Member, "peerURLs">,
): Promise<NewCluster> {
  const peerUrls = parseUrlList(options.peerURLs);
  if (!peerUrls.ok) throw new ToolError(peerUrls.reason);
  const cluster = parseUrlsMap(options.initialCluster);
  if (!cluster.ok) throw new ToolError(cluster.reason);
  const config = { name: options.name, advertisePeerUrls: peerUrls.urls, discovery: { endpoints: [] } };
  const refusal = await bootstrapRefusal(config, cluster.members, environment.resolve);
  if (refusal !== undefined) {
    const entry = shellCommand([options.peerURLs.map((url) => `${options.name}=${url}`).join(",")]);
    throw new ToolError(refusal).withHint(
      `--initial-cluster must list --name with its --initial-advertise-peer-urls, here ${entry}. ` +
        "To take all three from the source, give --member in place of them.",
    );
  }
  const planned = staticMembers(cluster.members, options.initialClusterToken);
  if (!planned.ok) throw new ToolError(planned.reason);
  const local = planned.members.find((member) => member.name === options.name);
  assert(local !== undefined, "a cluster that was not refused has the local member");
  return { members: planned.members, clusterId: planned.clusterId, local };
}

/** Replaces the membership in the database, and raises its revision. */
export function rewriteDatabase(
  { logger }: ToolEnvironment,
  backend: BoltBackend,
  cluster: NewCluster,
  { latest, amount }: RevisionBump,
): void {
  logger.info("Trimming membership information from the backend...", { caller: "schema/membership.go" });
  trimMembership(backend);
  if (amount > 0) {
    const revision = latest + amount;
    logger.info("bumping latest revision", {
      caller: "snapshot/v3_snapshot.go",
      "latest-revision": latest,
      "bump-amount": amount,
      "new-latest-revision": revision,
    });
    backend.put(Bucket.Key, revisionKey(revision, 0), new Uint8Array(0));
    logger.info("marking revision compacted", { caller: "snapshot/v3_snapshot.go", revision });
    writeScheduledCompact(backend, revision);
  }
  for (const member of cluster.members) {
    saveMember(backend, member);
    logger.info("added member", {
      caller: "membership/cluster.go",
      "cluster-id": idHex(cluster.clusterId),
      "local-member-id": "0",
      "added-peer-id": idHex(member.id),
      "added-peer-peer-urls": member.peerURLs,
      "added-peer-is-learner": member.isLearner,
    });
  }
  saveConsistentIndex(backend, cluster.members.length, TERM);
  backend.endBatch();
}

export function clearSpaceAlarms({ logger }: ToolEnvironment, backend: BoltBackend): void {
  const alarms = new AlarmStore(backend);
  if (!alarms.isRaised(AlarmType.NOSPACE)) return;
  for (const { memberID, alarm } of alarms.get(AlarmType.NOSPACE)) alarms.deactivate(memberID, alarm);
  logger.warn(
    `cleared the snapshot's NOSPACE alarm. It returns unless --quota-backend-bytes is above ${humanBytes(backend.sizeBytes)}; ` +
      "in that case `etcdctl doctor` prints the commands that shrink the database",
  );
}

export async function writeLog(
  environment: ToolEnvironment,
  { walDir, snapDir }: { readonly walDir: string; readonly snapDir: string },
  cluster: NewCluster,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  const { members, local, clusterId } = cluster;
  const metadata = Metadata.encode({ nodeID: local.id, clusterID: clusterId });
  await makeDurableDirectory(fileSystem, parentOf(walDir));
  const wal = await Wal.create({ fileSystem, clock, log: logger, directory: walDir, failsWhenFull: true }, metadata);
  await withClosing(wal, async () => {
    const entries = members.map((member, i) =>
      Entry.create({
        type: EntryType.EntryConfChange,
        term: TERM,
        index: i + 1,
        data: ConfChange.encode(ConfChange.create(addChange(member))),
      }),
    );
    const commit = entries.length;
    await wal.save({ term: TERM, vote: members.find(({ isLearner }) => !isLearner)!.id, commit }, entries);
    const confState = confStateOf(members);
    const snapshotter = new Snapshotter({ fileSystem, log: logger, directory: snapDir });
    await snapshotter.save({
      data: encodeV2Membership({ members, removedIds: [], version: undefined }),
      metadata: { confState, index: commit, term: TERM },
    });
    await wal.saveSnapshot({ index: commit, term: TERM, confState });
  });
}
