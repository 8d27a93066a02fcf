/**
 * The rounds of `crash-rounds.ts` with kill -9, which keeps all data that reached the kernel, and with a file system
 * that then loses power, which keeps only synced data. CRASH_ROUNDS (default 25) sets the number of kills; each file
 * system gets half of that.
 *
 * Runs alone: it remounts a file system, which stays shut down while another test's mount namespace holds it.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type SmallFileSystem, smallFileSystem } from "../support/small-file-system.ts";
import { crashRounds } from "./crash-rounds.ts";
import { missing, temporaryFolder } from "./reference.ts";

const rounds = Number(process.env["CRASH_ROUNDS"] ?? 25);
const options = { skip: missing("bbolt"), timeout: 1_800_000 };

test(`no acknowledged write is lost over ${rounds} rounds of kill -9`, options, async (t) => {
  const folder = temporaryFolder("crash");
  t.after(folder.remove);
  await crashRounds(t, { rounds, dataDir: join(folder.path, "data") });
});

function powerLossRounds(t: TestContext, disk: SmallFileSystem, flags: readonly string[] = []): Promise<void> {
  return crashRounds(t, {
    rounds: Math.ceil(rounds / 2),
    dataDir: join(disk.path, "data"),
    flags,
    afterKill: disk.losePower,
  }).finally(disk.remove);
}

for (const type of ["ext4", "xfs", "ext3"] as const)
  test(`no acknowledged write is lost when ${type} loses all that was not synced`, options, async (t) => {
    const disk = smallFileSystem(1024, type);
    if (typeof disk === "string") t.skip(disk);
    else await powerLossRounds(t, disk);
  });

test("with --unsafe-no-fsync these rounds find a loss", options, async (t) => {
  const disk = smallFileSystem(1024, "ext4");
  if (typeof disk === "string") t.skip(disk);
  else await assert.rejects(powerLossRounds(t, disk, ["--unsafe-no-fsync"]), /bbolt check|went back|member ended/);
});
