/** Makes a replacement for a damaged database from each kind of source. `database-repair.ts` judges the result. */

import { anchorAfter, anchorsDiffer, UNKNOWN_ANCHOR } from "../../backup/archive/entries.ts";
import { loadOrigin } from "../../backup/lineage/origin.ts";
import { fileChunks, withoutChecksum } from "../../backup/replay/snapshot-checksum.ts";
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { decodeMeta } from "../../codec/bolt/meta.ts";
import { hashStanding } from "../../core/corruption/voter-hashes.ts";
import type { Member } from "../../core/membership/member.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import type { OwnLog } from "../../core/repair/database-fit.ts";
import { sleep } from "../../io/clock.ts";
import { withClosing } from "../../io/closing.ts";
import { DEFAULT_PAGE_BYTES, emptyDatabase } from "../../storage/bolt/empty-database.ts";
import { makeRoom, stagedPath, writeStaged } from "./database-files.ts";
import { readOwnLog } from "./own-log.ts";
import { memberLists, PEER_RETRY_MS } from "./peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

export type Owner = Pick<OwnLog, "memberId" | "clusterId">;

export function stageEmpty(environment: RepairEnvironment): Promise<void> {
  return writeStaged(environment, [emptyDatabase(DEFAULT_PAGE_BYTES, Object.values(Bucket))]);
}

/** A copy without the newer meta page. Only checksums can show that no later commit has overwritten the older tree. */
export async function stagePreviousTransaction(environment: RepairEnvironment): Promise<void> {
  const file = await environment.fileSystem.open(environment.dirs.db, "read");
  await withClosing(file, async () => {
    const { value: head = new Uint8Array(0) } = await fileChunks(file).next();
    const first = decodeMeta(head);
    const second = first.ok ? decodeMeta(head.subarray(first.meta.pageSize)) : first;
    if (!first.ok || !second.ok) throw new RepairRefusal("the database lacks a second valid meta page");
    const newerSlot = second.meta.txid > first.meta.txid ? 1 : 0;
    const { rootChecksum, pageSize } = newerSlot === 1 ? first.meta : second.meta;
    if (rootChecksum === undefined) throw new RepairRefusal("it has no checksums");
    async function* chunks(): AsyncGenerator<Uint8Array> {
      let isFirst = true;
      for await (const chunk of fileChunks(file)) {
        yield isFirst ? chunk.fill(0, newerSlot * pageSize, (newerSlot + 1) * pageSize) : chunk;
        isFirst = false;
      }
    }
    await makeRoom(environment, await file.size());
    await writeStaged(environment, chunks());
  });
}

/** From the first other voter that gives its database and is not in doubt. `accept` rejects if the copy does not fit. */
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

/** etcd's database has no checksums, and ours may have been wrong before it got them. */
async function requireUndisputed(
  { hashKv, clock }: RepairEnvironment,
  { memberId, clusterId }: Owner,
  source: Member,
  voters: readonly Member[],
): Promise<void> {
  const witnesses = voters.filter(({ id }) => id !== source.id && id !== memberId);
  if (witnesses.length === 0) return;
  const own = await hashKv(source.peerURLs, clusterId, 0);
  const ask = ({ peerURLs }: Member) => hashKv(peerURLs, clusterId, own.hashRevision).catch(() => undefined);
  // A witness may not have reached that revision yet.
  const askTwice = async (witness: Member) =>
    (await ask(witness)) ?? (await sleep(clock, PEER_RETRY_MS).then(() => ask(witness)));
  const hashes = await Promise.all(witnesses.map(askTwice));
  const standing = hashStanding(own, true, hashes);
  if (standing === "outvoted" || standing === "disputed")
    throw new RepairRefusal(`its hash at revision ${own.hashRevision} differs from another voter's`);
}

function download(environment: RepairEnvironment, owner: Owner, source: Member): Promise<void> {
  return environment.withPeerDatabase(source, owner, async (database) => {
    await makeRoom(environment, database.sizeBytes);
    await writeStaged(environment, withoutChecksum(database.chunks()));
  });
}

/** Index and term repeat after a restore or an empty restart. The anchor shows that the archive holds this very log. */
export async function stageFromBackup(environment: RepairEnvironment, { clusterId }: Owner): Promise<void> {
  const { backup, fileSystem, dirs } = environment;
  if (backup === undefined) throw new RepairRefusal("--backup-url is not set");
  const origin = await loadOrigin(fileSystem, dirs.root);
  const history = origin?.kind === "history" ? origin.history : undefined;
  await makeRoom(environment, (await fileSystem.stat(dirs.db))?.size ?? 0);
  const built = await backup.build({ clusterId: idHex(clusterId), history }, stagedPath(dirs));
  const { entries, start } = await readOwnLog(environment, built.index);
  // An archive that goes beyond the log is refused by its index.
  if (built.index > start.index + entries.length) return;
  const anchor = anchorAfter(UNKNOWN_ANCHOR, entries.slice(0, built.index - start.index));
  const isProven = anchor !== UNKNOWN_ANCHOR && anchor === built.anchor;
  if (anchorsDiffer(anchor, built.anchor) || (!isProven && built.history !== history))
    throw new RepairRefusal(`history ${built.history} does not hold this member's log at index ${built.index}`);
}
