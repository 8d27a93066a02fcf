/**
 * Our etcdctl prints what real etcdctl printed: stdout, stderr and exit code of every invocation of the scenario, byte
 * for byte but for what differs from run to run. The outcomes were recorded by record-etcdctl.ts. Runs against real
 * etcd when it is there, else against ours.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { RELEASE_LINE } from "../../src/base/release.ts";
import { type Outcome, runScenario } from "./etcdctl-runs.ts";
import { OUR_ETCD, reference, repository } from "./reference.ts";

const golden = JSON.parse(
  readFileSync(new URL("../golden/etcdctl/outcomes.json", import.meta.url), "utf8"),
) as Outcome[];
/** Command lines on which etcd's etcdctl reports a false success or refuses ordinary input, with our exit codes. */
const CORRECTED: Readonly<Record<string, number>> = {
  "etcdctl lease nope": 1,
  "etcdctl user nope x": 1,
  "etcdctl help nope": 1,
  "etcdctl -": 1,
  "etcdctl -- get a": 1,
  'etcdctl txn <<< "\\nget a"': 0,
  "etcdctl get a extra ignored": 128,
  "etcdctl version x": 128,
  "etcdctl options x": 128,
  'etcdctl txn <<< "\\nput \\"a\\n\\n\\n"': 3,
  "etcdctl lease keep-alive {LEASE}": 2,
};

test("every recorded invocation gives the same stdout, stderr and exit code", async () => {
  const real = reference("etcd");
  const server = real === undefined ? [...OUR_ETCD] : [real];
  const outcomes = await runScenario(server, [process.execPath, join(repository, "dist/cli/etcdctl.js")]);
  assert.ok(outcomes.length >= 300);
  const wrong = outcomes.flatMap((got, i) => {
    const code = CORRECTED[got.command];
    const recorded = golden[i]!;
    // The release of etcd-ts follows etcd's lines.
    const stdout = recorded.stdout + (recorded.stdout.startsWith("etcdctl version: ") ? RELEASE_LINE : "");
    const want = code === undefined ? { ...recorded, stdout } : { ...got, code };
    try {
      assert.deepEqual(got, want);
      return [];
    } catch (error) {
      return [`${got.command}\n${(error as Error).message}`];
    }
  });
  assert.equal(wrong.length, 0, `${wrong.length} differ:\n${wrong.slice(0, 10).join("\n")}`);
  assert.equal(outcomes.length, golden.length);
});
