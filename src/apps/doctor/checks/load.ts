/** Checks for a client that takes most of a busy member. Stock etcd does not report its clients. */

import type { Load } from "../../../base/client-load.ts";
import { clientText, sumOfLoads } from "../../../base/client-load.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { reading } from "../../../base/text/printed-command.ts";
import { nameOf, responding } from "../cluster-facts.ts";
import type { Etcdctl, Results } from "../finding.ts";
import type { Survey } from "../survey.ts";

/**
 * A client that steadily takes this fraction of a member's time makes it busy. One that reads in a loop takes little
 * more, because the member waits while the client decodes each response.
 */
const BUSY_SHARE = 0.2;

export function hasLoad(survey: Survey): boolean {
  return responding(survey).some(({ endpoint }) => endpoint.load !== undefined);
}

export function* checkLoad(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey)) {
    const { load, url } = member.endpoint;
    if (load === undefined) yield { skipped: `member ${nameOf(member)} does not report its clients` };
    else if (!load.ok)
      yield {
        skipped:
          load.kind === "denied"
            ? "only a user who may read all keys sees the clients"
            : `member ${nameOf(member)} did not report its clients: ${load.reason}`,
      };
    const [client, ...smaller] = load?.ok ? load.value.clients : [];
    if (client === undefined || !load?.ok) continue;
    const rest = sumOfLoads([load.value.others, ...smaller]);
    if (client.steadyTimeShare < BUSY_SHARE || client.timeShare <= rest.timeShare) continue;
    const summary = `client ${clientText(client)} takes ${percent(client)} of the time of member ${nameOf(member)}`;
    // The application that a member exists for, such as an API server or an import, delays nobody but itself.
    if (client.writesPerSecond > 0 && !isAtWork(rest)) {
      yield { note: `${summary}, and is its only active client` };
      continue;
    }
    const sent = humanBytes(Math.round(client.sentBytesPerSecond));
    yield {
      code: "heavy-client",
      severity: "warning",
      memberId: member.id,
      summary,
      evidence: [
        `each second, it makes ${client.readsPerSecond.toFixed(1)} reads and ${client.writesPerSecond.toFixed(1)} writes, and receives ${sent}`,
        ...(client.resources.length > 0 ? [`it uses ${client.resources.join(", ")}`] : []),
        `all other clients take ${percent(rest)}`,
      ],
      remedy: [
        {
          text: "Unless this load is intended, stop that program or slow it down. One that reads the same keys again and again should watch them instead. See the load of all clients:",
          command: reading`${etcdctl(url)} top`,
        },
        {
          text: "If it is an API server or a proxy, it acts for its own clients. Look for the cause in its metrics or audit log.",
        },
      ],
    };
  }
}

/** doctor's own test read stays below this. */
function isAtWork({ readsPerSecond, writesPerSecond, watches }: Load): boolean {
  return readsPerSecond >= 1 || writesPerSecond > 0 || watches > 0;
}

function percent({ timeShare }: Load): string {
  return `${Math.round(100 * timeShare)}%`;
}
