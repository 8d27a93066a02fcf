/** `etcdctl alarm list` and `alarm disarm`. */
import {
  AlarmAction,
  type AlarmResponse,
  AlarmType,
  MaintenanceService,
} from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { type Session, withSession } from "../../connection/session.ts";

export async function runAlarmList(invocation: Invocation): Promise<void> {
  await withAlarms(invocation, ({ connection, deadline }) =>
    connection.call(MaintenanceService.alarm, { action: AlarmAction.GET }, deadline),
  );
}

/** Lists all alarms, then disarms each one. */
export async function runAlarmDisarm(invocation: Invocation): Promise<void> {
  await withAlarms(invocation, async ({ connection, deadline }) => {
    const { alarms } = await connection.call(MaintenanceService.alarm, { action: AlarmAction.GET }, deadline);
    const disarmed: AlarmResponse = { header: undefined, alarms: [] };
    for (const { memberID, alarm } of alarms) {
      if (alarm === AlarmType.NONE) continue;
      const reply = await connection.call(
        MaintenanceService.alarm,
        { action: AlarmAction.DEACTIVATE, memberID, alarm },
        deadline,
      );
      disarmed.alarms.push(...reply.alarms);
    }
    return disarmed;
  });
}

async function withAlarms(invocation: Invocation, ask: (session: Session) => Promise<AlarmResponse>): Promise<void> {
  await withSession(invocation, async (session) => {
    session.printer.alarm(await ask(session));
  });
}
