/**
 * Stages a replacement for a damaged database, from each kind of source: an empty database, the member's own file, a
 * peer, or the backup. `database-repair.ts` verifies the result.
 */

import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { sleep } from "../../base/io/clock.ts";
import { DEFAULT_PAGE_BYTES, emptyDatabase } from "../../etcd/disk/bolt/empty-database.ts";
import { entryBatches } from "../../etcd/disk/wal/outlined-entries.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { hashStanding } from "../../etcd/state/corruption/voter-hashes.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { anchorAfter, anchorsDiffer, UNKNOWN_ANCHOR } from "../../recovery/backup/archive/entries.ts";
import { loadOrigin } from "../../recovery/backup/lineage/origin.ts";
import { withoutChecksum } from "../../recovery/offline/replay/snapshot-checksum.ts";
import { copyTransaction } from "../../recovery/offline/salvage/exact-rebuild.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import { DamagedDatabase, wholeTransactions } from "../../recovery/survey/damaged-database.ts";
import { ensureFreeSpace, stagedPath, writeStaged } from "./database-files.ts";
import { readOwnLog } from "./own-log.ts";
import { memberLists, PEER_RETRY_MS } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

export async function stageEmpty(environment: RepairEnvironment): Promise<void> {
  await ensureSpaceForOwnSize(environment);
  await writeStaged(environment, [emptyDatabase(DEFAULT_PAGE_BYTES, Object.values(Bucket))]);
}

/**
 * Stages the newest intact transaction of the member's own database file. Only page checksums can prove that no later
 * commit has overwritten that transaction's pages.
 */
export async function stageOwnTransaction(
  environment: RepairEnvironment,
  { needsChecksums }: { readonly needsChecksums: boolean },
): Promise<void> {
  const { fileSystem, dirs } = environment;
  await DamagedDatabase.with(fileSystem, { path: dirs.db, entryCheck }, async (database) => {
    if (needsChecksums && !database.hasChecksums) throw new RepairRefusal("it has no checksums");
    const [transaction] = wholeTransactions(database);
    if (transaction === undefined) throw new RepairRefusal("none of its transactions is whole");
    await ensureSpaceForOwnSize(environment);
    await copyTransaction({ environment, path: stagedPath(dirs) }, transaction);
  });
}

async function ensureSpaceForOwnSize(environment: RepairEnvironment): Promise<void> {
  await ensureFreeSpace(environment, (await environment.fileSystem.stat(environment.dirs.db))?.size ?? 0);
}

/**
 * Stages the database of the first other voter that sends it and whose hash no other voter contradicts. `accept`
 * verifies the staged database; if it rejects, the next voter is tried.
 */
export async function stageFromPeer<T>(
  environment: RepairEnvironment,
  owner: Owner,
  peerUrls: Iterable<string>,
  accept: () => Promise<T>,
): Promise<T> {
  const list = (await memberLists(environment, peerUrls)).find(({ clusterId }) => clusterId === owner.clusterId);
  if (list === undefined) throw new RepairRefusal("no other member responds");
  const voters = list.members.filter(({ isLearner }) => !isLearner);
  const reasons: string[] = [];
  for (const voter of voters.filter(({ id }) => id !== owner.memberId)) {
    try {
      await requireUndisputed(environment, owner, voter, voters);
      await download(environment, owner, voter);
      return await accept();
    } catch (error) {
      reasons.push(`member ${idHex(voter.id)}: ${reasonOf(error)}`);
    }
  }
  throw new RepairRefusal(reasons.join(", ") || "there is no other voter");
}

/**
 * Rejects if the source's key hash differs from another voter's. Checksums are not enough: etcd's database has none,
 * and an etcd-ts database may have been corrupt before it got them.
 */
async function requireUndisputed(
  { hashKv, clock }: RepairEnvironment,
  { memberId, clusterId }: Owner,
  source: Member,
  voters: readonly Member[],
): Promise<void> {
  const witnesses = voters.filter(({ id }) => id !== source.id && id !== memberId);
  if (witnesses.length === 0) return;
  const own = await hashKv(source.peerURLs, clusterId, 0);
  const fetchHash = ({ peerURLs }: Member) => hashKv(peerURLs, clusterId, own.hashRevision).catch(() => undefined);
  // Retry once, because the other voter may not have reached that revision yet.
  const fetchHashWithRetry = async (witness: Member) =>
    (await fetchHash(witness)) ?? (await sleep(clock, PEER_RETRY_MS).then(() => fetchHash(witness)));
  const hashes = await Promise.all(witnesses.map(fetchHashWithRetry));
  const standing = hashStanding(own, true, hashes);
  if (standing === "outvoted" || standing === "disputed")
    throw new RepairRefusal(`its hash at revision ${own.hashRevision} differs from another voter's`);
}

function download(environment: RepairEnvironment, owner: Owner, source: Member): Promise<void> {
  return environment.withPeerDatabase(source, owner, async (database) => {
    await ensureFreeSpace(environment, database.sizeBytes);
    environment.logger.info("copying the database of a peer", {
      "remote-peer-id": idHex(source.id),
      bytes: database.sizeBytes,
    });
    await writeStaged(environment, withoutChecksum(database.chunks()));
  });
}

/**
 * Stages the newest state in the backup archive. Indexes and terms repeat after a restore or a restart without data, so
 * the anchor must show that the archive holds this member's own Raft log.
 */
export async function stageFromBackup(environment: RepairEnvironment, { clusterId }: Owner): Promise<void> {
  const { backup, fileSystem, dirs } = environment;
  if (backup === undefined) throw new RepairRefusal("--backup-url is not set");
  const origin = await loadOrigin(fileSystem, dirs.root);
  const history = origin?.kind === "history" ? origin.history : undefined;
  await ensureSpaceForOwnSize(environment);
  const built = await backup.build({ clusterId: idHex(clusterId), history }, stagedPath(dirs));
  const { outline } = await readOwnLog(environment, built.index);
  // If the archive is ahead of the WAL, the anchor cannot be checked, and the caller rejects the database because its
  // index is past the WAL's end.
  if (built.index > outline.lastIndex) return;
  let anchor = UNKNOWN_ANCHOR;
  for await (const entries of entryBatches(fileSystem, outline, { lastIndex: built.index }))
    anchor = anchorAfter(anchor, entries);
  const isProven = anchor !== UNKNOWN_ANCHOR && anchor === built.anchor;
  if (anchorsDiffer(anchor, built.anchor) || (!isProven && built.history !== history))
    throw new RepairRefusal(`history ${built.history} does not hold this member's log at index ${built.index}`);
}
