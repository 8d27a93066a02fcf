/**
 * Repairs the damaged WAL of a running member. Such a member has lost nothing, because its entries and its vote are in
 * memory. It starts a new WAL segment and records a snapshot there, after which no start reads the damaged segment.
 */
import { DamageError } from "../../base/errors/damage-error.ts";
import { sleep } from "../../base/io/clock.ts";
import { baseNameOf } from "../../base/text/parent-path.ts";
import { scrubDatabase } from "../../etcd/disk/bolt/scrub.ts";
import { parseSegmentFileName } from "../../etcd/disk/wal/format/file-name.ts";
import type { Member } from "../../etcd/member/member.ts";
import { publish } from "../../etcd/member/publication.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

/** The parts of a running member that are needed to move its WAL to a new segment. */
type RenewingMember = Parameters<typeof publish>[0] & Pick<Member, "stored" | "forceSnapshot" | "damage">;

/** The parts of a running member that are needed to verify its database. */
type ScrubbedMember = Pick<Member, "clock" | "state" | "defragmentation" | "damage" | "isStopping">;

const ATTEMPTS_MAX = 20;
const RETRY_MS = 500;
/**
 * The new name of the damaged segment. etcd ignores files that end in `.broken`. A later repair overwrites this file.
 */
const ASIDE_NAME = "damaged.wal.broken";

/** Retires the damaged segment at `path`, and resolves to its new path. Rejects with RepairRefusal or FileError. */
export async function renewLog(environment: RepairEnvironment, member: RenewingMember, path: string): Promise<string> {
  const { clock, fileSystem, dirs } = environment;
  const { wal } = member.stored;
  for (let attempt = 0; wal.durableSegments.some((segment) => segment.path === path); attempt++) {
    if (attempt === ATTEMPTS_MAX) throw new RepairRefusal("the WAL has not moved on to a new segment");
    if (wal.tailFile.path === path) wal.cutSoon();
    else member.forceSnapshot();
    // The segment cut and the snapshot both wait for the next entry. Publishing the member's attributes again adds a
    // harmless one.
    if (!(await publish(member))) throw new RepairRefusal("the member stops");
    await sleep(clock, RETRY_MS);
  }
  // Move the damaged segment and all older ones out of the WAL. etcd reads all segments, and fails on a damaged one or
  // a gap.
  const damaged = baseNameOf(path);
  for (const name of await fileSystem.list(dirs.wal)) {
    if (parseSegmentFileName(name) === undefined || name > damaged) continue;
    if (name === damaged) await fileSystem.rename(path, `${dirs.wal}/${ASIDE_NAME}`);
    else if (member.config.maxWals > 0) await fileSystem.remove(`${dirs.wal}/${name}`);
    else await fileSystem.rename(`${dirs.wal}/${name}`, `${dirs.wal}/${name}.broken`);
  }
  await fileSystem.syncDirectory(dirs.wal);
  member.damage.wal = undefined;
  return `${dirs.wal}/${ASIDE_NAME}`;
}

/** Verifies the whole database by reading it from disk. Any damage is recorded in `member.damage`. */
export async function scrubBeforeRenewal(member: ScrubbedMember): Promise<void> {
  if (!member.state.backend.hasChecksums) await member.defragmentation.run();
  const { backend } = member.state;
  await backend.commit();
  const reader = backend.pinCommitted();
  const pause = async (): Promise<void> => {
    if (member.isStopping) throw new RepairRefusal("the member stops");
  };
  try {
    await scrubDatabase(reader, { from: 0, isOver: () => false, pause });
  } catch (error) {
    if (!(error instanceof DamageError) || member.damage.database === undefined) throw error;
  } finally {
    reader.release();
  }
}
