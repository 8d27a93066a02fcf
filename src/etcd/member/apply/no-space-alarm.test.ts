import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { AlarmStore } from "../../state/alarm/alarm-store.ts";
import type { MemberHost } from "../member-host.ts";
import { noSpaceRefusal, reportedAlarms } from "./no-space-alarm.ts";

test("a member with a full disk lists one NOSPACE alarm for itself, but not in a query for CORRUPT alarms", () => {
  const alarms = new AlarmStore(new MemoryBackend());
  const member = { memberId: 1n, outOfSpace: true, state: { alarms } } as unknown as MemberHost;
  const alarmed = (type: AlarmType): bigint[] => reportedAlarms(member, type).map(({ memberID }) => memberID);
  assert.deepEqual(alarmed(AlarmType.CORRUPT), []);
  alarms.activate(2n, AlarmType.NOSPACE);
  assert.deepEqual(alarmed(AlarmType.NONE), [2n, 1n]);
  alarms.activate(1n, AlarmType.NOSPACE);
  assert.deepEqual(alarmed(AlarmType.NONE), [1n, 2n]);
});

test("a write rejected because of a full disk proposes no alarm, which would remain after space is freed", async (t) => {
  const propose = t.mock.fn();
  const state = { alarms: new AlarmStore(new MemoryBackend()), quota: {} };
  const member = { memberId: 1n, outOfSpace: true, state, logger: SILENT_LOGGER, proposer: { propose } };
  const refusal = noSpaceRefusal(member as unknown as MemberHost);
  assert.equal(propose.mock.callCount(), 0);
  assert.equal((await refusal).kind, "NoSpace");
});
