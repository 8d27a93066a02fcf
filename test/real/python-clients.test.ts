/**
 * Python's clients: aetcd over gRPC's C core, and etcd3gw over the JSON gateway. One program (`python/clients.py`) must
 * get the same responses from real etcd and from ours. Skipped with the reason if the python3 in the PATH lacks them:
 * `pip install aetcd etcd3gw`.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import test from "node:test";
import { promisify } from "node:util";
import { absent, missing, OUR_ETCD, reference, repository, run, startMember, temporaryFolder } from "./reference.ts";

const PROGRAM = join(repository, "test/real/python/clients.py");
const PROGRAM_MS = 120_000;

function withoutClients(): false | string {
  const tried = run(["python3", "-c", "import aetcd, etcd3gw"]);
  return tried.code === 0 ? false : `not installed here: ${tried.stderr.trim().split("\n").at(-1)}`;
}

/** The output of clients.py, without the IDs that differ between clusters. */
async function told(command: readonly string[], name: string, folder: string): Promise<string[]> {
  const member = await startMember({ command, dataDir: join(folder, name) });
  try {
    const { stdout } = await promisify(execFile)("python3", [PROGRAM, String(member.clientPort)], {
      timeout: PROGRAM_MS,
    });
    return stdout.replace(/\b\d{15,20}\b/g, "ID").split("\n");
  } finally {
    await member.stop();
  }
}

test("aetcd and etcd3gw get the same responses from etcd and from etcd-ts", {
  skip: missing("etcd") || absent("python3") || withoutClients(),
}, async (t) => {
  const folder = temporaryFolder("python-clients");
  t.after(() => folder.remove());
  const [theirs, ours] = await Promise.all([
    told([reference("etcd")!], "theirs", folder.path),
    told(OUR_ETCD, "ours", folder.path),
  ]);
  assert.equal(theirs.at(-2), "all told");
  assert.deepEqual(ours, theirs);
});
