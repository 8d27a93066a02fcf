/** `etcdctl member add|remove|update|list|promote`. Source of behaviour: etcdctl/ctlv3/command/member_command.go. */

import { idHex } from "../../../../base/bytes.ts";
import { goQuote } from "../../../../base/go/go-quote.ts";
import { parseUrlList } from "../../../../base/go/go-url.ts";
import { ClusterService, type Member } from "../../../../base/proto/generated/rpc.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { cleanUrlList } from "../../../../base/text/url-list.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { parseUint64 } from "../../arguments/integers.ts";
import { isSerializable } from "../../arguments/operations.ts";
import { ClientError } from "../../connection/client-error.ts";
import { Connection } from "../../connection/connection.ts";
import { badArgs, withSession } from "../../connection/session.ts";

const PROBE_MS = 1000;

export async function runMemberAdd(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length < 1) throw badArgs("member name not provided");
  if (args.length > 1) {
    const urls = args.filter((arg) => arg.toLowerCase().startsWith("http"));
    throw badArgs(`too many arguments${urls.map((url) => `, did you mean --peer-urls=${url}`).join("")}`);
  }
  const peerUrls = flags.text("peer-urls");
  if (peerUrls === "") throw badArgs("member peer urls not provided");
  const name = args[0]!;
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    const reply = await connection.call(
      ClusterService.memberAdd,
      { peerURLs: checkedUrls(peerUrls), isLearner: flags.bool("learner") },
      deadline,
    );
    printer.memberAdd(reply);
    const cluster = reply.members.flatMap((member) =>
      member.peerURLs.map((url) => `${member.id === reply.member?.id ? name : member.name}=${url}`),
    );
    if (printer.format === "simple")
      writeOut(
        [
          `\nETCD_NAME=${goQuote(name)}`,
          `ETCD_INITIAL_CLUSTER=${goQuote(cluster.join(","))}`,
          `ETCD_INITIAL_ADVERTISE_PEER_URLS=${goQuote(cleanUrlList(peerUrls).join(","))}`,
          'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
        ].join("\n"),
      );
    if (!flags.bool("learner")) await warnOfLostQuorum(connection, reply.members);
  });
}

export async function runMemberRemove(invocation: Invocation): Promise<void> {
  const id = memberId(invocation);
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    const reply = await connection.call(ClusterService.memberRemove, { id }, deadline);
    printer.memberRemove(id, reply);
    await warnOfLostQuorum(connection, reply.members);
  });
}

export async function runMemberUpdate(invocation: Invocation): Promise<void> {
  const id = memberId(invocation);
  const peerUrls = invocation.flags.text("peer-urls");
  if (peerUrls === "") throw badArgs("member peer urls not provided");
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    const request = { id, peerURLs: checkedUrls(peerUrls) };
    printer.memberUpdate(id, await connection.call(ClusterService.memberUpdate, request, deadline));
  });
}

export async function runMemberList(invocation: Invocation): Promise<void> {
  // As in etcdctl, the error for an invalid value quotes "l", the default of `get --consistency`, instead of the given
  // value.
  const linearizable = !isSerializable(invocation.flags.text("consistency"), "l");
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    printer.memberList(await connection.call(ClusterService.memberList, { linearizable }, deadline));
  });
}

export async function runMemberPromote(invocation: Invocation): Promise<void> {
  const id = memberId(invocation);
  await withSession(invocation, async ({ connection, deadline, printer }) => {
    printer.memberPromote(id, await connection.call(ClusterService.memberPromote, { id }, deadline));
  });
}

/** Splits the value of --peer-urls. Throws {@link CommandExit} if a URL is invalid. */
function checkedUrls(text: string): string[] {
  const urls = cleanUrlList(text);
  const parsed = parseUrlList(urls);
  if (!parsed.ok) throw new CommandExit(ExitCode.Error, parsed.reason);
  return urls;
}

function memberId(invocation: Invocation): bigint {
  const id = parseUint64(invocation.args[0]!, 16);
  if (!id.ok) throw badArgs(`bad member ID arg (${id.reason}), expecting ID in Hex`);
  return id.value;
}

/**
 * Warns the operator when `member add` or `member remove` leaves the cluster without a quorum. `members` is the
 * member list after the change.
 */
async function warnOfLostQuorum(connection: Connection, members: readonly Member[]): Promise<void> {
  const voters = members.filter((member) => !member.isLearner);
  const quorum = Math.floor(voters.length / 2) + 1;
  let running = voters.filter((member) => member.clientURLs.length > 0);
  if (running.length >= quorum) {
    running = await reachable(connection, running, quorum);
    // Confirm with a linearizable call: advertised URLs may be unreachable from this machine although the members reach
    // each other.
    if (running.length >= quorum || (await hasQuorum(connection))) return;
  }
  const missing = voters.filter((member) => !running.includes(member));
  const names = missing.map(({ name, id }) => terminalText(name) || idHex(id)).join(", ");
  writeError(
    `Warning: the quorum is now ${quorum} of ${voters.length} voting members, and only ${running.length} can be reached. ` +
      `Without it the cluster serves no requests, not even \`member remove\`. Start ${names}; if that is impossible, ` +
      "restart one member once with --force-new-cluster. `member add --learner` never costs the quorum.\n",
  );
}

/** Returns the members that accept a connection. Stops waiting once `enough` have. No password or token is sent. */
async function reachable({ config, clock }: Connection, members: readonly Member[], enough: number): Promise<Member[]> {
  const anonymous = { ...config, username: "", password: "", token: "", onNoResponse: (): void => undefined };
  const probes = await Promise.all(
    members.map(({ clientURLs }) => Connection.open({ ...anonymous, endpoints: clientURLs }, clock)),
  );
  const closeAll = (): void => {
    for (const probe of probes) probe.close();
  };
  const found: Member[] = [];
  await Promise.all(
    probes.map(async (probe, i) => {
      if (await succeeds(probe.ready(clock.now() + PROBE_MS))) found.push(members[i]!);
      if (found.length === enough) closeAll();
    }),
  );
  closeAll();
  return found;
}

function hasQuorum(connection: Connection): Promise<boolean> {
  return succeeds(
    connection.call(ClusterService.memberList, { linearizable: true }, connection.clock.now() + PROBE_MS),
  );
}

async function succeeds(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (error instanceof ClientError) return false;
    throw error;
  }
}
