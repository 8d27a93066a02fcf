/**
 * Determines whether a snapshot continues an earlier snapshot, given only the earlier one's manifest (its description
 * in the backup archive). The cluster ID, index and revision are not enough: a cluster restarted without data, or from
 * an old volume, can reach the same numbers with different data.
 *
 * A stored revision never changes, and only a compaction removes it. So a manifest keeps digests ("samples") of the
 * oldest and the newest stored revisions, and a later snapshot must match them.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { type BackendReader, Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { isTombstoneKey, mainOf, revisionKey } from "../../../etcd/state/mvcc/revision-key.ts";
import { type BaseManifest, type Sample, type Samples, sha256 } from "../archive/envelope.ts";

const SAMPLES_MAX = 32;

export function takeSamples(reader: BackendReader, revision: number): Samples {
  const compactRevision = readCompactionMarks(reader).scheduled ?? 0;
  const newest = samplesFrom(reader, revisionKey(Math.max(0, revision - SAMPLES_MAX + 1), 0));
  return { compactRevision, oldest: samplesFrom(reader, EMPTY_BYTES), newest };
}

/**
 * Samples the stored revisions from the database key `from`. Tombstones are skipped, because etcd releases differ in
 * which tombstones a compaction keeps.
 */
function samplesFrom(reader: BackendReader, from: Uint8Array): Sample[] {
  const samples: Sample[] = [];
  reader.scan(Bucket.Key, from, undefined, (key, value) => {
    if (!isTombstoneKey(key) && value.length > 0) samples.push(sampleOf(key, value));
    return samples.length < SAMPLES_MAX;
  });
  return samples;
}

function sampleOf(id: Uint8Array, stored: Uint8Array): Sample {
  const { key, value, createRevision, version, lease } = KeyValue.decode(stored);
  return {
    id: Buffer.from(id).toString("hex"),
    shape: sha256(`${key.length} ${value.length} ${createRevision} ${version} ${lease}`).slice(0, 8),
    content: sha256(stored).slice(0, 8),
  };
}

/**
 * Removes the digests of keys and values. Manifests are never encrypted, so in an encrypted archive they must not
 * reveal contents.
 */
export function withoutContents({ compactRevision, oldest, newest }: Samples): Samples {
  const strip = ({ id, shape }: Sample): Sample => ({ id, shape });
  return { compactRevision, oldest: oldest.map(strip), newest: newest.map(strip) };
}

/** True if the later snapshot has none of the earlier snapshot's revisions, so that the samples prove nothing. */
export function sharesNoRevision(earlier: BaseManifest, later: Samples | undefined): boolean {
  if (later === undefined || earlier.samples?.oldest.length === 0) return false;
  return later.oldest.every(({ id }) => mainOf(Buffer.from(id, "hex")) > earlier.revision);
}

/** True if the database cannot be a later state of the database that the samples were taken from. */
export function contradicts(reader: BackendReader, { compactRevision, oldest, newest }: Samples): boolean {
  const { scheduled = 0, finished = 0 } = readCompactionMarks(reader);
  if (scheduled < compactRevision) return true;
  const differs = (earlier: Sample): boolean => {
    const key = Buffer.from(earlier.id, "hex");
    const stored = reader.get(Bucket.Key, key);
    if (stored === undefined) return mainOf(key) > scheduled;
    const { shape, content } = sampleOf(key, stored);
    return shape !== earlier.shape || content !== (earlier.content ?? content);
  };
  if ([...oldest, ...newest].some(differs)) return true;
  // A compacted revision cannot reappear. Check that only if this database has finished the same compaction.
  const lastId = oldest.at(-1)?.id ?? "";
  const isNew = ({ id }: Sample): boolean => id < lastId && !oldest.some((earlier) => earlier.id === id);
  return finished >= compactRevision && samplesFrom(reader, EMPTY_BYTES).some(isNew);
}
