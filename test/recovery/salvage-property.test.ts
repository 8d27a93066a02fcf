/** Random damage to a database: a salvage returns only what was written, and reports whatever is missing or stale. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { BoltBackend } from "../../src/etcd/disk/bolt/backend.ts";
import { saveConsistentIndex } from "../../src/etcd/state/apply/consistent-index.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { writeFinishedCompact, writeScheduledCompact } from "../../src/etcd/state/mvcc/compaction-marks.ts";
import { encodeKeyValue } from "../../src/etcd/state/mvcc/key-value.ts";
import { revisionKey, tombstoneKey } from "../../src/etcd/state/mvcc/revision-key.ts";
import { writeRecords } from "../../src/recovery/offline/salvage/salvaged-database.ts";
import fc from "../support/fast-check.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { contentsOf, PAGE } from "../support/salvage.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const folder = scratchFolder();
const environment = { ...processContext().environment, logger: SILENT_LOGGER };

interface Change {
  key: string;
  /** Undefined for a deletion. */
  value: string | undefined;
  revision: number;
  id: Uint8Array;
}

/** Many commits and a compaction, so that freed pages hold old values and deleted keys. */
async function writeHistory(path: string): Promise<Change[]> {
  await writeRecords(environment, path, [[Bucket.Auth, utf8("authEnabled"), Uint8Array.of(1)]]);
  const backend = await BoltBackend.open({ ...environment, path, unsafeNoFsync: true });
  const changes: Change[] = [];
  for (let revision = 2; revision <= 400; revision++) {
    for (let sub = 0; sub < (revision % 37 === 0 ? 20 : 1); sub++) {
      const key = `key-${(revision * revision + sub * 7) % 211}`;
      const isDeletion = revision % 3 === 0 && changes.findLast((each) => each.key === key)?.value !== undefined;
      const value = isDeletion ? undefined : `${revision}.${sub}-`.padEnd(revision % 50 === 0 ? 9000 : 300, "x");
      const id = (isDeletion ? tombstoneKey : revisionKey)(revision, sub);
      const at = isDeletion ? 0 : revision;
      backend.put(Bucket.Key, id, encodeKeyValue(undefined, utf8(key), at, at, at && 1, utf8(value ?? ""), 0n));
      changes.push({ key, value, revision, id });
    }
    if (revision === 380) {
      const old = changes.filter((each) => each.revision <= 200);
      for (const change of old)
        if (change.value === undefined || old.findLast(({ key }) => key === change.key) !== change)
          backend.delete(Bucket.Key, change.id);
      writeScheduledCompact(backend, 200);
      writeFinishedCompact(backend, 200);
    }
    saveConsistentIndex(backend, revision, 2);
    backend.endBatch();
    if (revision % 20 === 0) await backend.commit();
  }
  await backend.close();
  return changes;
}

const changes = await writeHistory(join(folder, "intact"));
const newest = new Map(changes.map((change) => [change.key, change]));
const intact = readFileSync(join(folder, "intact"));
const pagesWith = (test: (at: number) => boolean): number[] =>
  Array.from({ length: intact.length / PAGE }, (_, id) => id).filter(
    (id) => intact.readUInt32LE(id * PAGE) === id && test(id * PAGE),
  );
const nodes = pagesWith((at) => [1, 2].includes(intact.readUInt16LE(at + 8)));
/** Meta pages, branches and roots. */
const upper = pagesWith((at) => [1, 4].includes(intact.readUInt16LE(at + 8)) || intact.readUInt32LE(at + 16) === 1);

function asEtcdWritesIt(): Buffer {
  const image = withoutChecksums(Buffer.from(intact));
  for (const id of nodes) {
    const end = (id + image.readUInt32LE(id * PAGE + 12) + 1) * PAGE;
    if (image[end - 5] === 0 || upper.includes(id)) image.fill(0, end - 4, end);
  }
  return image;
}

for (const hasChecksums of [true, false])
  test(`a salvage invents nothing and reports every loss, ${hasChecksums ? "with" : "without"} checksums`, async () => {
    const anyPage = hasChecksums ? fc.nat(intact.length / PAGE - 1) : fc.constantFrom(...nodes);
    const harm = fc.record({
      page: fc.oneof(anyPage, fc.constantFrom(...upper)),
      kind: fc.constantFrom("zero", "garbage", "misplace", ...(hasChecksums ? ["flip"] : [])),
      at: fc.nat(PAGE - 1),
    });
    const [path, reportPath] = [join(folder, "damaged"), join(folder, "report")];
    const isCovered = fc.asyncProperty(fc.array(harm, { minLength: 1, maxLength: 10 }), async (harms) => {
      const image = hasChecksums ? Buffer.from(intact) : asEtcdWritesIt();
      for (const { page, kind, at } of harms) {
        const bytes = image.subarray(page * PAGE, (page + 1) * PAGE);
        if (kind === "flip") bytes[at]! ^= 4;
        else if (kind === "misplace") intact.copy(bytes, 0, nodes[at % nodes.length]! * PAGE);
        else bytes.fill(kind === "zero" ? 0 : 0x7a);
      }
      writeFileSync(path, image);
      const { keys, warnings, isAuthEnabled } = await contentsOf(path, reportPath);
      const report = JSON.parse(readFileSync(reportPath, "utf8"));
      const isIn = (ranges: { from: number; to: number | null }[], revision: number): boolean =>
        ranges.some(({ from, to }) => from <= revision && revision <= (to ?? revision));
      const lists = (list: { key: string }[], key: string): boolean => list.some((each) => each.key === key);
      for (const [key, { value, revision }] of keys)
        assert.ok(changes.some((each) => each.key === key && each.value === value && each.revision === revision));
      for (const { key, value, revision } of newest.values()) {
        if (keys.get(key)?.value === value) continue;
        const isListed = lists(report.mayBeStale, key) || lists(report.mayBeDeleted, key);
        const isReported = keys.has(key) ? isListed : isIn(report.lostRevisions, revision);
        assert.ok(
          isReported || (revision % 37 === 0 && isIn(report.unverifiedRevisions, revision)),
          `${key} ${revision}`,
        );
      }
      assert.ok(isAuthEnabled || /AUTHENTICATION IS OFF/.test(warnings));
      const live = [...newest.values()].filter(({ value }) => value !== undefined);
      const lost = live.filter(({ key, value }) => keys.get(key)?.value !== value);
      assert.ok(lost.length <= 13 * harms.length, `${lost.length} keys are lost, more than the pages held`);
    });
    await fc.assert(isCovered, { numRuns: 40 });
  });
