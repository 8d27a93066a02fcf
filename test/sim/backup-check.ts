/** Checks that a backup is a valid database whose keys match the revision log at the backup's newest revision. */

import { latin1 } from "../../src/base/bytes.ts";
import { KeyValue } from "../../src/base/proto/generated/kv.ts";
import { BoltFile } from "../../src/etcd/disk/bolt/bolt-file.ts";
import { BoltPinnedReader } from "../../src/etcd/disk/bolt/pinned-reader.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { isTombstoneKey, mainOf } from "../../src/etcd/state/mvcc/revision-key.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { SimulatedDisk } from "./disk.ts";
import { SeededRandom } from "./random.ts";

/** Reports wrong keys as findings; rejects if the file cannot be read. */
export async function checkBackup({ world, revisions, findings }: SimulatedCluster, bytes: Uint8Array): Promise<void> {
  const disk = new SimulatedDisk({ clock: world, random: new SeededRandom(1) });
  const file = await disk.open("backup", "create");
  await file.writev([bytes], 0);
  const bolt = await BoltFile.open(file, { clock: world, cache: 1 << 20 });
  /** The newest revision of each key. */
  const found = new Map<string, number>();
  let newest = 1;
  new BoltPinnedReader(bolt, world).scan(Bucket.Key, new Uint8Array(0), undefined, (key, value) => {
    newest = mainOf(key);
    const name = latin1(KeyValue.decode(value.slice()).key);
    // An empty key is the marker of a restore with a revision bump.
    if (name === "") return;
    if (isTombstoneKey(key)) found.delete(name);
    else found.set(name, newest);
  });
  const expected = revisions.keysAt("", newest);
  findings.check(
    found.size === expected.length,
    () => `a backup at revision ${newest} has ${found.size} keys, not ${expected.length}`,
  );
  for (const key of expected) {
    const { revision } = revisions.changeOf(key, newest)!;
    findings.check(
      found.get(key) === revision,
      () => `a backup at revision ${newest} has ${key} of ${found.get(key)}, not of ${revision}`,
    );
  }
}
