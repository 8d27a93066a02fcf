/** `etcdctl endpoint health|status|hashkv`. Source of behaviour: etcdctl/ctlv3/command/ep_command.go. */
import { utf8 } from "../../../../base/bytes.ts";
import { goDurationTextMs } from "../../../../base/go/go-duration.ts";
import { STOPPED_PREFIX } from "../../../../base/proto/follow-methods.ts";
import {
  AlarmAction,
  AlarmType,
  KVService,
  MaintenanceService,
  type ResponseHeader,
} from "../../../../base/proto/generated/rpc.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeError } from "../../../print/output.ts";
import type { Printer } from "../../../print/printer.ts";
import type { EndpointHealth } from "../../../print/results.ts";
import { ClientError, isKind } from "../../connection/client-error.ts";
import { Connection, type ConnectionConfig } from "../../connection/connection.ts";
import type { Deadline } from "../../connection/deadline.ts";
import { findTargets, openMember, type Target, type Targets } from "../../connection/endpoint-list.ts";
import { type ClientSettings, clientSettings, clock, commandDeadline, failed } from "../../connection/session.ts";

async function announcedTargets(invocation: Invocation, settings: ClientSettings): Promise<Targets> {
  const targets = await findTargets(invocation, settings);
  if (targets.areProxies)
    writeError(
      "Hint: --cluster asked a gRPC proxy, which lists only proxies. Each result is from whichever member the proxy " +
        "picked. To check all members, give --endpoints the client URL of one.\n",
    );
  return targets;
}

/** Checks all endpoints concurrently and lists them in the order in which they respond. */
export async function runEndpointHealth(invocation: Invocation): Promise<void> {
  const settings = await clientSettings(invocation);
  const targets = await announcedTargets(invocation, settings);
  const configs = targets.endpoints.map((endpoint) => settings.config([endpoint]));
  const results: [Target, EndpointHealth][] = [];
  await Promise.all(
    targets.list.map(async (target, at) => {
      results.push([target, await healthOf(configs[at]!, invocation, (header) => targets.record(target, header))]);
    }),
  );
  const list = results.map(([target, item]) => {
    const miss = targets.miss(target);
    return miss === undefined ? item : { ...item, health: false, error: miss };
  });
  settings.printer.endpointHealth(list);
  if (results.some(([, item]) => item.error !== "")) throw new CommandExit(ExitCode.Error, "unhealthy cluster");
  targets.requireAllAsked();
}

type OnHeader = (header: ResponseHeader | undefined) => void;

async function healthOf(config: ConnectionConfig, invocation: Invocation, onHeader: OnHeader): Promise<EndpointHealth> {
  const endpoint = config.endpoints[0] ?? "";
  let connection: Connection;
  try {
    connection = await Connection.open(config, clock);
  } catch (error) {
    return { endpoint, health: false, took: "", error: messageOf(error) };
  }
  try {
    const start = clock.now();
    const deadline = commandDeadline(invocation);
    const failure = await readProbe(connection, deadline);
    const took = goDurationTextMs(clock.now() - start);
    if (failure !== undefined) return { endpoint, health: false, took, error: failure };
    const error = await alarmText(connection, deadline, onHeader);
    return { endpoint, health: error === "", took, error };
  } finally {
    connection.close();
  }
}

/**
 * Checks health with a linearizable read, which needs a quorum. PermissionDenied also counts as healthy. Returns the
 * error message, or undefined if healthy.
 */
async function readProbe(connection: Connection, deadline: Deadline): Promise<string | undefined> {
  try {
    await connection.call(KVService.range, { key: utf8("health") }, deadline);
    return undefined;
  } catch (error) {
    return isKind(error, "PermissionDenied") ? undefined : messageOf(error);
  }
}

async function alarmText(connection: Connection, deadline: Deadline, onHeader: OnHeader): Promise<string> {
  try {
    const { header, alarms } = await connection.call(MaintenanceService.alarm, { action: AlarmAction.GET }, deadline);
    onHeader(header);
    if (alarms.length === 0) return "";
    const names = alarms.map(({ alarm }) =>
      alarm === AlarmType.NOSPACE ? "NOSPACE " : alarm === AlarmType.CORRUPT ? "CORRUPT " : "UNKNOWN ",
    );
    return `Active Alarm(s): ${names.join("")}`;
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    return error.message.includes(STOPPED_PREFIX) ? error.message : "Unable to fetch the alarm list";
  }
}

function messageOf(error: unknown): string {
  if (error instanceof ClientError) return error.message;
  throw error;
}

/**
 * Calls `ask` for each endpoint in turn, and prints each failure and then the responses. Throws if a login failed or a
 * member was not asked. Otherwise returns the last failure.
 */
async function eachEndpoint<Reply extends { readonly header: ResponseHeader | undefined }>(
  invocation: Invocation,
  what: string,
  ask: (connection: Connection, deadline: Deadline) => Promise<Reply>,
  print: (printer: Printer, replies: readonly (readonly [endpoint: string, reply: Reply])[]) => void,
): Promise<ClientError | undefined> {
  const settings = await clientSettings(invocation);
  let failure: ClientError | undefined;
  const targets = await announcedTargets(invocation, settings);
  const { endpoints } = targets;
  const replies: [Target, Reply][] = [];
  const report = (endpoint: string, reason: string): void =>
    writeError(`Failed to get the ${what} of endpoint ${endpoint} (${reason})\n`);
  let loginFailure: ClientError | undefined;
  for (const target of targets.list) {
    const { endpoint } = target;
    let connection: Connection | undefined;
    try {
      connection = await openMember(settings, endpoint, endpoints);
      const reply = await ask(connection, commandDeadline(invocation));
      targets.record(target, reply.header);
      replies.push([target, reply]);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (connection === undefined) {
        // DIVERGES: if the login fails at one endpoint, etcdctl prints no results at all. Here the other endpoints are
        // still tried, unless the password is wrong, which would fail at all of them.
        if (endpoints.length === 1 || isKind(error, "AuthFailed")) throw failed(error, ExitCode.BadConnection);
        loginFailure ??= error;
      }
      failure = error;
      report(endpoint, error.message);
    } finally {
      connection?.close();
    }
  }
  const shown: [string, Reply][] = [];
  for (const [target, reply] of replies) {
    const miss = targets.miss(target);
    if (miss === undefined) shown.push([target.endpoint, reply]);
    else report(target.endpoint, miss);
  }
  print(settings.printer, shown);
  if (loginFailure !== undefined) throw failed(loginFailure, ExitCode.BadConnection);
  if (failure === undefined) targets.requireAllAsked();
  return failure;
}

export async function runEndpointStatus(invocation: Invocation): Promise<void> {
  const failure = await eachEndpoint(
    invocation,
    "status",
    (connection, deadline) => connection.call(MaintenanceService.status, {}, deadline),
    (printer, replies) => printer.endpointStatus(replies.map(([endpoint, status]) => ({ endpoint, status }))),
  );
  if (failure !== undefined) throw new CommandExit(ExitCode.Error, undefined);
}

export async function runEndpointHashKV(invocation: Invocation): Promise<void> {
  const revision = invocation.flags.number("rev");
  const failure = await eachEndpoint(
    invocation,
    "hash",
    (connection, deadline) => connection.call(MaintenanceService.hashKV, { revision }, deadline),
    (printer, replies) => printer.endpointHashKV(replies.map(([endpoint, hashKV]) => ({ endpoint, hashKV }))),
  );
  if (failure !== undefined) throw failed(failure);
}
