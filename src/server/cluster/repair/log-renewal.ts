/**
 * A running member whose WAL is damaged has lost nothing: it has its entries and its vote in memory. It begins a new
 * segment and saves a snapshot in it, after which no start reads the damaged one.
 */
import { DamageError } from "../../../base/errors/damage-error.ts";
import { baseNameOf } from "../../../base/text/parent-path.ts";
import { parseSegmentFileName } from "../../../codec/wal/file-name.ts";
import { sleep } from "../../../io/clock.ts";
import { scrubDatabase } from "../../../storage/bolt/scrub.ts";
import type { Member } from "../../member/member.ts";
import { publish } from "../../member/publication.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

/** The parts of a running member that are needed to verify its database. */
type ScrubbedMember = Pick<Member, "clock" | "state" | "defragmentation" | "damage" | "isStopping">;

const ATTEMPTS_MAX = 20;
const RETRY_MS = 500;
/** etcd passes over files with this ending. A later one replaces it. */
const ASIDE_NAME = "damaged.wal.broken";

/** Resolves to where the damaged segment is then. Rejects with RepairRefusal or FileError. */
export async function renewLog(environment: RepairEnvironment, member: Member, path: string): Promise<string> {
  const { clock, fileSystem, dirs } = environment;
  const { wal } = member.stored;
  for (let attempt = 0; wal.durableSegments.some((segment) => segment.path === path); attempt++) {
    if (attempt === ATTEMPTS_MAX) throw new RepairRefusal("the WAL has not moved on to a new segment");
    if (wal.tailFile.path === path) wal.cutSoon();
    else member.forceSnapshot();
    // Both happen with the next entry, and this one changes nothing.
    if (!(await publish(member))) throw new RepairRefusal("the member stops");
    await sleep(clock, RETRY_MS);
  }
  // etcd reads all segments, and refuses a damaged or a missing one among them.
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

/** Reads the whole database from the disk. What is wrong with it is in `member.damage` afterwards. */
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
