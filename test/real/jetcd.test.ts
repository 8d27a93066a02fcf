/**
 * jetcd, the Java client, on netty's HTTP/2. One program (`java/Jetcd.java`) must get the same responses from real etcd
 * and from ours. Needs Java and Maven, and a network or Maven's cache for the jars of `java/pom.xml`; skipped with the
 * reason if one is missing.
 */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { join } from "node:path";
import test from "node:test";
import { promisify } from "node:util";
import { absent, missing, OUR_ETCD, reference, repository, startMember, temporaryFolder } from "./reference.ts";

/** Only the quick JIT tier, since the runs are too short to gain from more. */
const QUICK_JIT = "-XX:TieredStopAtLevel=1";
const SOURCES = join(repository, "test/real/java");
/** Maven caches its downloads, so one that times out here is shorter the next time. */
const DOWNLOAD_MS = 300_000;
const PROGRAM_MS = 180_000;

/** The output of Jetcd.java, without the IDs that differ between clusters. */
async function told(command: readonly string[], name: string, folder: string): Promise<string[]> {
  const member = await startMember({ command, dataDir: join(folder, name) });
  try {
    const args = [QUICK_JIT, "-cp", join(folder, "jars", "*"), join(SOURCES, "Jetcd.java")];
    const { stdout } = await promisify(execFile)("java", [...args, String(member.clientPort)], { timeout: PROGRAM_MS });
    return stdout.replace(/\b\d{15,20}\b|(?<=\/)[0-9a-f]{10,16}\b/g, "ID").split("\n");
  } finally {
    await member.stop();
  }
}

test("jetcd gets the same responses from etcd and from etcd-ts", {
  skip: missing("etcd") || absent("java", "mvn"),
}, async (t) => {
  const folder = temporaryFolder("jetcd");
  t.after(() => folder.remove());
  const got = spawnSync(
    "mvn",
    ["-q", "-B", "-f", SOURCES, "dependency:copy-dependencies", `-DoutputDirectory=${join(folder.path, "jars")}`],
    { encoding: "utf8", timeout: DOWNLOAD_MS, env: { MAVEN_OPTS: QUICK_JIT, ...process.env } },
  );
  if (got.status !== 0) {
    t.skip(`the jars of jetcd are not installed: ${got.error?.message ?? got.stdout.split("\n", 1)[0]}`);
    return;
  }
  const [theirs, ours] = await Promise.all([
    told([reference("etcd")!], "theirs", folder.path),
    told(OUR_ETCD, "ours", folder.path),
  ]);
  assert.equal(theirs.at(-2), "all told");
  assert.deepEqual(ours, theirs);
});
