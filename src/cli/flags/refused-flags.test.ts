import assert from "node:assert/strict";
import { test } from "node:test";
import { refusedFlags } from "./refused-flags.ts";

const judged = (line: string): string[] => refusedFlags(line.split(" "));

test("refusedFlags() accepts every spelling of valid flags, and does not mistake a value for a flag", () => {
  assert.deepEqual(refusedFlags([]), []);
  assert.deepEqual(judged("--name --proxy -data-dir=/d --client-cert-auth --quota-backend-bytes -1 --force --"), []);
  assert.deepEqual(judged("--feature-gates=InitialCorruptCheck=true --discovery-fallback exit"), []);
});

test("refusedFlags() names all renamed and removed flags, each once", () => {
  assert.deepEqual(
    judged(
      "--experimental-initial-corrupt-check --enable-v2 --proxy off -experimental-compaction-batch-limit -1 " +
        "--name a --enable-v2=true --discovery=https://example.test/token",
    ),
    [
      "--experimental-initial-corrupt-check is now --feature-gates=InitialCorruptCheck=true|false",
      "--enable-v2 no longer exists",
      "--proxy no longer exists",
      "--experimental-compaction-batch-limit is now --compaction-batch-limit",
      "--discovery no longer exists",
    ],
  );
});

test("refusedFlags() reports --force-new-cluster, so that a restart does not repeat it", () => {
  assert.deepEqual(judged("--force-new-cluster"), ["--force-new-cluster must go: it removes all other members"]);
  assert.deepEqual(judged("--force-new-cluster=false"), []);
});

test("refusedFlags() reports invalid values without quoting them", () => {
  assert.deepEqual(judged("--v2-deprecation not-yet --feature-gates=Secret=true --discovery-fallback=proxy"), [
    "--v2-deprecation takes one of write-only, write-only-skip-check, write-only-drop-data, gone, and not its present value",
    "--feature-gates names a gate that etcd 3.7 does not have",
    "--discovery-fallback can no longer be proxy",
  ]);
});
