import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDisk } from "../../../test/support/memory-disk.ts";
import { utf8 } from "../../base/bytes.ts";
import { type MarkerValues, NO_SOURCE, RECORD_PATH } from "../rules/markers.ts";
import { withChecksum } from "./checked-text.ts";
import { markerPath, overwriteWalMark, readMarker, removeMarker, writeMarker } from "./marker-file.ts";
import { readRecord, updateRecord } from "./member-record.ts";

const { walMark, repairs, ...RECORD }: MarkerValues = {
  walMark: { memberId: 0xabn, heldIndex: 155, receivedIndex: 0, doubtIndex: 0 },
  repairs: { repairs: [{ timeMs: 5, method: "peer" }] },
  claim: { files: "12@34 56@78", address: "", listedUrls: [] },
  copy: "created",
  rewound: true,
  unproven: "restored",
  newcomer: { formerVoters: [3n] },
  forced: 0xabn,
  bootstrap: { proposal: { token: "t", restorePoint: "" }, hasRun: false },
  rejoin: { clusterId: 1n, peerUrls: ["u"], formerIds: [2n], unalarmedIds: [] },
  aside: { folder: "1", cause: "rejoin", isMoving: true },
  incarnation: { incarnation: "pod", clusterId: 1n, memberId: 2n, isRemoved: false },
  follow: { ...NO_SOURCE, phase: "stopped", reason: "r", sourceId: 0xabn, term: 2, surplus: -7, authRevision: 3 },
  quotaAlarm: 0xabn,
  quotaBlame: '{"a":1}',
  origin: '{"kind":"empty"}',
};

/** The files as etcd-ts up to 0.5.0 writes them, without the checksums that it adds since 0.4.0. */
const RELEASED = {
  "member/identity": "12@34 56@78",
  "member/forced": "ab",
  "bootstrap.json": '{"proposal":{"token":"t","restorePoint":""},"hasRun":false}',
  "rejoin.json":
    '{"clusterId":"1","peerUrls":["u"],"formerIds":["2"],"unalarmedIds":[],"asideNumber":1,"isMoving":true}',
  "member/incarnation.json": '{"incarnation":"pod","clusterId":"1","memberId":"2","isRemoved":false}',
  "member/follow.json": '{"phase":"stopped","reason":"r","sourceId":"ab","term":2,"surplus":-7,"authRevision":3}',
  "member/quota-alarm": "ab",
  "member/quota-blame": '{"a":1}',
  "member/backup-origin": '{"kind":"empty"}',
};

function locationWith(files: Record<string, string> = {}) {
  const fileSystem = new MemoryDisk();
  for (const [path, text] of Object.entries(files)) fileSystem.setContents(`data/${path}`, utf8(text));
  return { fileSystem, dirs: { root: "data" } };
}

function* flips(stored: Uint8Array): Generator<Uint8Array> {
  for (let bit = 0; bit < 8 * stored.length; bit++)
    yield stored.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
}

for (const [name, value, released] of [
  ["walMark", walMark, "ab 155"],
  ["repairs", repairs, '{"repairs":[{"timeMs":5,"method":"peer"}],"replayTo":0}'],
] as const)
  test(`marker ${name}: an earlier release's file is read, and no flipped bit yields another value or an absent file`, async () => {
    const location = locationWith();
    const [disk, path] = [location.fileSystem, markerPath(location, name)];
    const intact = { state: "intact", value };
    assert.equal((await readMarker(location, name)).state, "absent");
    disk.setContents(path, utf8(released));
    assert.deepEqual(await readMarker(location, name), intact);
    await writeMarker(location, name, value);
    assert.deepEqual(await readMarker(location, name), intact);
    for (const bytes of flips(disk.contents(path).slice())) {
      disk.setContents(path, bytes);
      const read = await readMarker(location, name);
      if (read.state !== "damaged") assert.deepEqual(read, intact);
    }
    disk.setContents(path, new Uint8Array(0));
    assert.equal((await readMarker(location, name)).state, "damaged");
  });

test("the record returns every field, and a flipped bit loses none, unless it joins the two lines", async () => {
  const location = locationWith();
  const [disk, path] = [location.fileSystem, `data/${RECORD_PATH}`];
  await updateRecord(location, RECORD);
  let damaged = 0;
  for (const bytes of flips(disk.contents(path).slice())) {
    disk.setContents(path, bytes);
    const { state, values } = await readRecord(location);
    if (state === "damaged") damaged++;
    else assert.deepEqual(values, RECORD);
  }
  assert.equal(damaged, 8);
  disk.setContents(path, new Uint8Array(0));
  assert.equal((await readMarker(location, "forced")).state, "damaged");
});

test("concurrent changes of the record all take effect, and one after damage keeps what this process wrote", async () => {
  const location = locationWith();
  await Promise.all([writeMarker(location, "forced", 1n), writeMarker(location, "quotaAlarm", 2n)]);
  location.fileSystem.setContents(`data/${RECORD_PATH}`, new Uint8Array(9));
  await writeMarker(location, "unproven", "copied");
  await removeMarker(location, "quotaAlarm");
  assert.deepEqual((await readRecord(location)).values, { forced: 1n, unproven: "copied" });
});

for (const store of [(text: string) => text, withChecksum])
  test(`the marker files of earlier releases become one record, ${store === withChecksum ? "with" : "without"} checksums`, async () => {
    const files = Object.fromEntries(Object.entries(RELEASED).map(([path, text]) => [path, store(text)]));
    const { copy, rewound, unproven, newcomer, ...expected } = RECORD;
    for (const call of ["write", "datasync", "rename"] as const) {
      const location = locationWith(files);
      location.fileSystem.failAt(call, 1, "EIO");
      await assert.rejects(updateRecord(location, {}));
      assert.deepEqual((await readRecord(location)).values, expected, `after a failed ${call}`);
      await updateRecord(location, { copy, rewound, unproven, newcomer });
      const { values, formerPaths } = await readRecord(location);
      assert.deepEqual([values, formerPaths], [RECORD, []]);
    }
  });

test("a marker file that an earlier release has written since overrides the record, even if it is damaged", async () => {
  const location = locationWith();
  await updateRecord(location, { forced: 1n, quotaAlarm: 1n, unproven: "copied" });
  location.fileSystem.setContents("data/member/forced", utf8("ab"));
  location.fileSystem.setContents("data/member/quota-alarm", utf8("ab crc32c:00000000"));
  const read = await Promise.all(
    (["forced", "quotaAlarm", "unproven"] as const).map((name) => readMarker(location, name)),
  );
  assert.deepEqual(
    read.map(({ state, value }) => value ?? state),
    [0xabn, "damaged", "copied"],
  );
});

test("a self-restore that 0.5.0 left unfinished does not become a rejoin of cluster 0", async () => {
  const text =
    '{"clusterId":"0","peerUrls":[],"formerIds":["2"],"unalarmedIds":["2"],"asideNumber":1,"isMoving":false}';
  const { rejoin, aside } = (await readRecord(locationWith({ "rejoin.json": text }))).values;
  assert.deepEqual([rejoin, aside], [undefined, { folder: "1", cause: "restore", isMoving: false }]);
});

test("the WAL mark is overwritten in place by a shorter one, and EIO makes it unreadable", async () => {
  const location = locationWith();
  const largest = Number.MAX_SAFE_INTEGER;
  await writeMarker(location, "walMark", {
    memberId: 2n ** 64n - 1n,
    heldIndex: largest,
    receivedIndex: largest,
    doubtIndex: largest,
  });
  await overwriteWalMark(location, walMark, { syncs: false });
  assert.deepEqual((await readMarker(location, "walMark")).value, walMark);
  location.fileSystem.failAt("read", 1, "EIO");
  assert.equal((await readMarker(location, "walMark")).state, "unreadable");
});
