import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDisk } from "../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../base/bytes.ts";
import { type MarkerValues, NO_SOURCE } from "../core/start/markers.ts";
import { markerPath, overwriteWalMark, readMarker, writeMarker } from "./marker-file.ts";

const VALUES: MarkerValues = {
  walMark: { memberId: 0xabn, heldIndex: 155, receivedIndex: 0, doubtIndex: 0 },
  identity: "12@34 56@78",
  forced: 0xabn,
  bootstrap: { proposal: { token: "t", restorePoint: "" }, hasRun: false },
  rejoin: {
    clusterId: 1n,
    peerUrls: ["u"],
    formerIds: [2n],
    unalarmedIds: [],
    asideNumber: 1,
    isMoving: true,
    wasRemoved: false,
  },
  incarnation: { incarnation: "pod", clusterId: 1n, memberId: 2n, isRemoved: false },
  follow: { ...NO_SOURCE, phase: "stopped", reason: "r", sourceId: 0xabn, term: 2, surplus: -7, authRevision: 3 },
  repairs: { repairs: [{ timeMs: 5, method: "peer" }] },
  quotaAlarm: 0xabn,
  quotaBlame: '{"a":1}',
  origin: '{"kind":"empty"}',
};

/** The markers as the release at commit bf9b210a writes them. */
const RELEASED: Record<keyof MarkerValues, string> = {
  walMark: "ab 155",
  bootstrap: '{"proposal":{"token":"t","restorePoint":""},"hasRun":false}',
  rejoin: '{"clusterId":"1","peerUrls":["u"],"formerIds":["2"],"unalarmedIds":[],"asideNumber":1,"isMoving":true}',
  incarnation: '{"incarnation":"pod","clusterId":"1","memberId":"2","isRemoved":false}',
  // The markers below are newer than that release.
  identity: "12@34 56@78",
  forced: "ab",
  follow: '{"phase":"stopped","reason":"r","sourceId":"ab","term":2,"surplus":-7,"authRevision":3}',
  repairs: '{"repairs":[{"timeMs":5,"method":"peer"}],"replayTo":0}',
  quotaAlarm: "ab",
  quotaBlame: '{"a":1}',
  origin: '{"kind":"empty"}',
};

for (const name of Object.keys(VALUES) as (keyof MarkerValues)[])
  test(`marker ${name}: an earlier release's file is read, and no flipped bit yields another value or an absent file`, async () => {
    const location = { fileSystem: new MemoryDisk(), dirs: { root: "data" } };
    const [disk, path] = [location.fileSystem, markerPath(location, name)];
    const intact = { state: "intact", value: VALUES[name] };
    assert.equal((await readMarker(location, name)).state, "absent");
    disk.setContents(path, utf8(RELEASED[name]));
    assert.deepEqual(await readMarker(location, name), intact);
    await writeMarker(location, name, VALUES[name]);
    assert.deepEqual(await readMarker(location, name), intact);
    const stored = disk.contents(path).slice();
    if (RELEASED[name].startsWith("{")) assert.ok(JSON.parse(utf8Text(stored)), "a released parser still reads it");
    for (let bit = 0; bit < 8 * stored.length; bit++) {
      disk.setContents(
        path,
        stored.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)),
      );
      const read = await readMarker(location, name);
      if (read.state !== "damaged") assert.deepEqual(read, intact, `bit ${bit}`);
    }
    disk.setContents(path, new Uint8Array(0));
    assert.equal((await readMarker(location, name)).state, "damaged");
  });

test("the WAL mark is overwritten in place by a shorter one, and EIO makes it unreadable", async () => {
  const location = { fileSystem: new MemoryDisk(), dirs: { root: "data" } };
  const largest = Number.MAX_SAFE_INTEGER;
  await writeMarker(location, "walMark", {
    memberId: 2n ** 64n - 1n,
    heldIndex: largest,
    receivedIndex: largest,
    doubtIndex: largest,
  });
  await overwriteWalMark(location, VALUES.walMark, { syncs: false });
  assert.deepEqual((await readMarker(location, "walMark")).value, VALUES.walMark);
  location.fileSystem.failAt("read", 1, "EIO");
  assert.equal((await readMarker(location, "walMark")).state, "unreadable");
});
