/**
 * Resolves the endpoints that a command with --endpoints or --cluster queries. Follows etcd's
 * etcdctl/ctlv3/command/ep_command.go.
 */
import { ClusterService } from "../../../proto/generated/rpc.ts";
import type { Invocation } from "../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { isKind } from "./client-error.ts";
import { Connection } from "./connection.ts";
import { type ClientSettings, clock, commandDeadline, failed, listedEndpoints } from "./session.ts";

/** Returns the endpoints from --endpoints, or with --cluster the client URLs of all members. */
export async function targetEndpoints(invocation: Invocation, settings: ClientSettings): Promise<readonly string[]> {
  if (!invocation.flags.bool("cluster")) {
    const endpoints = listedEndpoints(invocation);
    // DIVERGES: with no endpoints, etcd's etcdctl queries nothing and succeeds.
    if (endpoints.length === 0) throw new CommandExit(ExitCode.BadConnection, "etcdclient: no available endpoints");
    return endpoints;
  }
  let connection: Connection | undefined;
  try {
    connection = await Connection.open(settings.config(), clock);
  } catch (error) {
    // Unusable TLS files also exit with the general error code here, whereas other commands report bad arguments.
    throw error instanceof CommandExit ? new CommandExit(ExitCode.Error, error.reason) : failed(error);
  }
  try {
    const reply = await connection.call(ClusterService.memberList, { linearizable: true }, commandDeadline(invocation));
    return reply.members.flatMap((member) => member.clientURLs);
  } catch (error) {
    throw failed(error, ExitCode.Error, (text) => `failed to fetch endpoints from etcd cluster member list: ${text}`);
  } finally {
    connection.close();
  }
}

/**
 * Connects to `endpoint`, which is one of `all`. A learner rejects logins but accepts tokens issued by voters, so for a
 * learner the login goes to another endpoint. Throws {@link ClientError}.
 */
export async function openMember(
  settings: ClientSettings,
  endpoint: string,
  all: readonly string[],
): Promise<Connection> {
  try {
    return await Connection.open(settings.config([endpoint]), clock);
  } catch (error) {
    const others = all.filter((each) => each !== endpoint);
    if (!isKind(error, "NotSupportedForLearner") || others.length === 0) throw error;
    const voter = await Connection.open(settings.config(others), clock);
    voter.close();
    return await Connection.open({ ...settings.config([endpoint]), password: "", token: voter.token }, clock);
  }
}
