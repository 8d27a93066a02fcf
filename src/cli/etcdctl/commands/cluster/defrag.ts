/**
 * `etcdctl defrag`. Endpoints are defragmented one at a time, because a member may not serve requests while it
 * defragments.
 */
import { goDurationTextMs } from "../../../../base/go/go-duration.ts";
import { MaintenanceService } from "../../../../proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { ClientError } from "../../connection/client-error.ts";
import { openMember, targetEndpoints } from "../../connection/endpoint-list.ts";
import { clientSettings, clock, commandDeadline, failed } from "../../connection/session.ts";

export async function runDefrag(invocation: Invocation): Promise<void> {
  const settings = await clientSettings(invocation);
  let failures = 0;
  const endpoints = await targetEndpoints(invocation, settings);
  for (const endpoint of endpoints) {
    const connection = await openMember(settings, endpoint, endpoints).catch((error: unknown) => {
      throw failed(error, ExitCode.BadConnection);
    });
    const start = clock.now();
    const took = (): string => goDurationTextMs(clock.now() - start);
    try {
      await connection.call(MaintenanceService.defragment, {}, commandDeadline(invocation));
      writeOut(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      failures++;
      writeError(`Failed to defragment etcd member[${endpoint}]. took ${took()}. (${error.message})\n`);
    } finally {
      connection.close();
    }
  }
  if (failures > 0) throw new CommandExit(ExitCode.Error, undefined);
}
