import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { writeFinishedCompact, writeScheduledCompact } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { revisionKey } from "../../../etcd/state/mvcc/revision-key.ts";
import { contradicts, takeSamples, withoutContents } from "./samples.ts";

/** Creates a database from values keyed by revision. */
function database(values: Record<number, string>, scheduled = 0, finished = scheduled): MemoryBackend {
  const backend = new MemoryBackend();
  for (const [revision, value] of Object.entries(values))
    backend.put(Bucket.Key, revisionKey(Number(revision), 0), KeyValue.encode({ key: utf8("k"), value: utf8(value) }));
  writeScheduledCompact(backend, scheduled);
  writeFinishedCompact(backend, finished);
  backend.endBatch();
  return backend;
}

const SAMPLES = takeSamples(database({ 3: "a", 5: "b", 6: "c" }, 4), 6);

test("a later database state matches the samples, whatever has been compacted since", () => {
  assert.equal(contradicts(database({ 3: "a", 5: "b", 6: "c", 7: "d" }, 4), SAMPLES), false);
  assert.equal(contradicts(database({ 5: "b", 9: "e" }, 8), SAMPLES), false);
  assert.equal(contradicts(database({ 2: "not yet removed", 3: "a", 5: "b", 6: "c" }, 4, 0), SAMPLES), false);
});

test("a changed, missing or reappearing revision, or an older compaction revision, contradicts the samples", () => {
  assert.equal(contradicts(database({ 3: "a", 5: "b", 6: "x" }, 4), SAMPLES), true);
  assert.equal(contradicts(database({ 3: "a", 5: "b", 7: "d" }, 4), SAMPLES), true);
  assert.equal(contradicts(database({ 2: "z", 9: "e" }, 8), SAMPLES), true);
  assert.equal(contradicts(database({ 3: "a", 5: "b", 6: "c" }, 3), SAMPLES), true);
});

test("the samples of an encrypted archive do not depend on keys or values, only on their lengths", () => {
  const hidden = withoutContents(SAMPLES);
  assert.deepEqual(withoutContents(takeSamples(database({ 3: "x", 5: "y", 6: "z" }, 4), 6)), hidden);
  assert.equal(contradicts(database({ 3: "a", 5: "b", 6: "longer" }, 4), hidden), true);
});
