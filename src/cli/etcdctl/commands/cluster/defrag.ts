/**
 * `etcdctl defrag`. Endpoints are defragmented one at a time, because a member may not serve requests while it
 * defragments.
 */
import { goDurationTextMs } from "../../../../base/go/go-duration.ts";
import { MaintenanceService, type ResponseHeader } from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { ClientError } from "../../connection/client-error.ts";
import { findTargets, openMember } from "../../connection/endpoint-list.ts";
import { clientSettings, clock, commandDeadline, failed } from "../../connection/session.ts";

const MOVED = "different members respond at this URL in turn; name the members with --endpoints instead of --cluster";

export async function runDefrag(invocation: Invocation): Promise<void> {
  const settings = await clientSettings(invocation);
  let failures = 0;
  const targets = await findTargets(invocation, settings);
  // DIVERGES: etcdctl defragments whichever member the proxy picks, and succeeds (ADR 0071).
  if (targets.areProxies)
    throw new CommandExit(
      ExitCode.Error,
      "--cluster cannot reach each member through a gRPC proxy, so nothing was defragmented",
      "give --endpoints the client URL of a member.",
    );
  for (const target of targets.list) {
    const { endpoint } = target;
    const connection = await openMember(settings, endpoint, targets.endpoints).catch((error: unknown) => {
      throw failed(error, ExitCode.BadConnection);
    });
    const start = clock.now();
    const took = (): string => goDurationTextMs(clock.now() - start);
    const fail = (reason: string): void => {
      failures++;
      writeError(`Failed to defragment etcd member[${endpoint}]. took ${took()}. (${reason})\n`);
    };
    const identify = async (): Promise<ResponseHeader | undefined> =>
      (await connection.call(MaintenanceService.status, {}, commandDeadline(invocation))).header;
    try {
      const header = target.member === undefined ? undefined : await identify();
      targets.record(target, header);
      const repetition = targets.repetition(target);
      if (repetition !== undefined) {
        writeError(`Skipped etcd member[${endpoint}]. (${repetition})\n`);
        continue;
      }
      // A Defragment response does not name its member, and a load balancer may pass each request to another one.
      const hasMoved = async (): Promise<boolean> =>
        header !== undefined && targets.isShared(target) && (await identify())?.memberId !== header.memberId;
      if (await hasMoved()) {
        fail(MOVED);
        continue;
      }
      await connection.call(MaintenanceService.defragment, {}, commandDeadline(invocation));
      if (await hasMoved()) {
        fail(MOVED);
        continue;
      }
      writeOut(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      fail(error.message);
    } finally {
      connection.close();
    }
  }
  targets.requireAllAsked();
  if (failures > 0) throw new CommandExit(ExitCode.Error, undefined);
}
