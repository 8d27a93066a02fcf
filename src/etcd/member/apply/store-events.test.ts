import assert from "node:assert/strict";
import test from "node:test";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { steppedClock } from "../../../../test/support/stepped-clock.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Store } from "../../state/mvcc/store.ts";
import { StoreEvents } from "./store-events.ts";

for (const [changeMs, expected] of [
  [2, [3, 3, 3, 3, 3, 3, 3, 3, 6]],
  [100, [...Array<number>(23).fill(1), 7]],
] as const)
  test(`an event scan stops after a few milliseconds, except for the newest changes: ${changeMs} ms each`, () => {
    const store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
    for (let i = 0; i < 30; i++) {
      store.beginWrite();
      store.put("key", utf8("key"), utf8(`${i}`), 0n);
      store.endWrite();
    }
    const { clock, pass } = steppedClock();
    const events = new StoreEvents(store, clock);
    const turns: number[] = [];
    for (const position = { revision: 2, subRevision: 0 }; position.revision <= store.revision;) {
      const beganMs = clock.now();
      events.scanEvents(position, store.revision, 1000, { wants: () => true, visit: () => pass(changeMs) });
      turns.push((clock.now() - beganMs) / changeMs);
    }
    assert.deepEqual(turns, expected);
  });
