/** Warns the operator when `member add` or `member remove` leaves the cluster without a quorum. */
import { idHex } from "../../../../base/bytes.ts";
import { ClusterService, type Member } from "../../../../base/proto/generated/rpc.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { writeError } from "../../../print/output.ts";
import { ClientError } from "../../connection/client-error.ts";
import { Connection } from "../../connection/connection.ts";

const PROBE_MS = 1000;

/** `members` is the member list after the change. */
export async function warnOfLostQuorum(connection: Connection, members: readonly Member[]): Promise<void> {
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
