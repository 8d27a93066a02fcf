/**
 * Backoff before the next snapshot of a cluster, after a snapshot was requested but not saved. A supervisor may restart
 * the command at once, and the command may have been killed, so failures are counted in a small file in $TMPDIR. If
 * that file is unusable there is no backoff: it must never prevent a backup.
 */
import { createHash } from "node:crypto";
import { lstatSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isatty } from "node:tty";
import { type Clock, sleep } from "../../io/clock.ts";
import { writeError } from "../print/output.ts";

const PAUSES_MS = [2000, 8000, 30_000, 60_000];
const FAILURE_EXPIRY_MS = 600_000;

interface Failures {
  readonly count: number;
  /**
   * Wall-clock time at which the last attempt failed. Absent while an attempt runs, and therefore also if the process
   * was killed.
   */
  readonly endedMs?: number | undefined;
}

/**
 * Waits for the backoff, then runs `save`. `save` must call `begin` before it requests the snapshot: only later
 * failures are counted.
 */
export async function withPauseAfterFailures<T>(
  clock: Clock,
  endpoints: readonly string[],
  save: (begin: () => void) => Promise<T>,
): Promise<T> {
  const name = createHash("sha256").update(`${process.geteuid?.()} ${endpoints.toSorted().join()}`).digest("hex");
  const path = join(tmpdir(), `etcdctl-failed-snapshots-${name.slice(0, 16)}`);
  const found = readFailures(path);
  const endedMs = Math.min(found?.endedMs ?? Number.POSITIVE_INFINITY, clock.wallNow());
  const count = found === undefined || clock.wallNow() - endedMs > FAILURE_EXPIRY_MS ? 0 : found.count;
  if (count > 0) {
    // Store the start time of the backoff, so that it still expires if the command is killed while waiting.
    writeFailures(path, { count, endedMs });
    const waitMs = endedMs + PAUSES_MS[Math.min(count, PAUSES_MS.length) - 1]! - clock.wallNow();
    if (waitMs > 2000 && isatty(2)) writeError(`The last snapshot failed; waiting ${Math.ceil(waitMs / 1000)} s\n`);
    if (waitMs > 0) await sleep(clock, waitMs);
  }
  let hasStarted = false;
  try {
    const result = await save(() => {
      hasStarted = true;
      writeFailures(path, { count: count + 1 });
    });
    writeFailures(path, undefined);
    return result;
  } catch (error) {
    if (hasStarted) writeFailures(path, { count: count + 1, endedMs: clock.wallNow() });
    throw error;
  }
}

/**
 * Reads the failure count. Ignores a file that this user does not own, because other users can create files in $TMPDIR
 * too.
 */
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
