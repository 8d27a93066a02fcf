/**
 * A pause before the next snapshot of a cluster, after one that was taken in vain. A supervisor may restart the command
 * at once, and it may have been killed, so the failures are counted in a small file in $TMPDIR. Without that file
 * there is no pause: it must never prevent a backup.
 */
import { createHash } from "node:crypto";
import { lstatSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isatty } from "node:tty";
import { type Clock, sleep } from "../../io/clock.ts";
import { writeError } from "../print/output.ts";

const PAUSES_MS = [2000, 8000, 30_000, 60_000];
const FORGOTTEN_MS = 600_000;

interface Failures {
  readonly count: number;
  /** Absent while the last attempt runs, and so after it was killed. */
  readonly endedMs?: number | undefined;
}

/** Waits, and then runs `save`, which calls `begin` before it asks for the snapshot. */
export async function withPauseAfterFailures<T>(
  clock: Clock,
  endpoints: readonly string[],
  save: (begin: () => void) => Promise<T>,
): Promise<T> {
  const name = createHash("sha256").update(`${process.geteuid?.()} ${endpoints.toSorted().join()}`).digest("hex");
  const path = join(tmpdir(), `etcdctl-failed-snapshots-${name.slice(0, 16)}`);
  const found = readFailures(path);
  const endedMs = Math.min(found?.endedMs ?? Number.POSITIVE_INFINITY, clock.wallNow());
  const count = found === undefined || clock.wallNow() - endedMs > FORGOTTEN_MS ? 0 : found.count;
  if (count > 0) {
    // So the pause also ends for a command that is killed during it.
    writeFailures(path, { count, endedMs });
    const waitMs = endedMs + PAUSES_MS[Math.min(count, PAUSES_MS.length) - 1]! - clock.wallNow();
    if (waitMs > 2000 && isatty(2)) writeError(`The last snapshot failed; waiting ${Math.ceil(waitMs / 1000)} s\n`);
    if (waitMs > 0) await sleep(clock, waitMs);
  }
  let hasBegun = false;
  try {
    const result = await save(() => {
      hasBegun = true;
      writeFailures(path, { count: count + 1 });
    });
    writeFailures(path, undefined);
    return result;
  } catch (error) {
    if (hasBegun) writeFailures(path, { count: count + 1, endedMs: clock.wallNow() });
    throw error;
  }
}

/** Other users can create files in $TMPDIR too. */
function readFailures(path: string): Failures | undefined {
  try {
    const stat = lstatSync(path);
    if (!stat.isFile() || stat.uid !== (process.geteuid?.() ?? stat.uid)) return undefined;
    const { count, endedMs } = JSON.parse(readFileSync(path, "utf8"));
    return Number.isInteger(count) ? { count, endedMs: Number.isFinite(endedMs) ? endedMs : undefined } : undefined;
  } catch {
    return undefined;
  }
}

function writeFailures(path: string, failures: Failures | undefined): void {
  try {
    rmSync(path, { force: true });
    if (failures !== undefined) writeFileSync(path, JSON.stringify(failures), { flag: "wx", mode: 0o600 });
  } catch {
    // $TMPDIR may be read-only or full.
  }
}
