/** The Clients view: shows who is connected, and who loads the cluster. */
import { Users } from "lucide-preact";
import type { VNode } from "preact";
import type { ClusterClient, ClusterLoad, Load } from "../../../../base/client-load.ts";
import { clientKey, isIdle } from "../../../../base/client-load.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { Card, Notice, Table } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { bytesText, numberText } from "../format.ts";
import { useRead, useSession } from "../state/calls.ts";

const POLL_MS = 2000;

/** A row without `client` is the sum of the small clients. */
interface Row extends Load {
  readonly client?: ClusterClient;
}

export function ClientsView(): VNode {
  const isLive = useSession().kind === "cluster";
  const load = useRead("clients", isLive ? {} : undefined, { pollMs: POLL_MS });
  if (!isLive)
    return (
      <div class="card fill">
        <Empty icon={Users} title="Only a live cluster has clients" />
      </div>
    );
  return <Loaded load={load}>{(data) => <Report load={data} />}</Loaded>;
}

function Report({ load }: { load: ClusterLoad }): VNode {
  const { clients, others, members, missingMembers } = load;
  const rows: Row[] = [...clients.map((client) => ({ ...client, client })), ...(isIdle(others) ? [] : [others])];
  return (
    <>
      {missingMembers.map(({ member, kind, reason }) => (
        <Notice key={member} tone={kind === "failed" ? "warn" : "info"}>
          {terminalText(`No clients from ${member}: ${reason}`)}
        </Notice>
      ))}
      {members.length > 0 && (
        <Card title="Clients" note={terminalText(`in the last 5 s, at ${members.join(", ")}`)}>
          <Table
            rows={rows}
            rowKey={({ client }) => (client === undefined ? "" : clientKey(client))}
            columns={[
              {
                title: "Client and resources",
                kind: "wide",
                cell: ({ client }) => (client ? <Identity client={client} /> : "Others"),
              },
              { title: "Time", kind: "number", cell: ({ timeShare }) => `${(100 * timeShare).toFixed(1)}%` },
              { title: "Reads/s", kind: "number", cell: (row) => row.readsPerSecond.toFixed(1) },
              { title: "Writes/s", kind: "number", cell: (row) => row.writesPerSecond.toFixed(1) },
              { title: "Sent/s", kind: "number", cell: (row) => bytesText(Math.round(row.sentBytesPerSecond)) },
              { title: "Watches", kind: "number", cell: ({ watches }) => numberText(watches) },
              { title: "Conns", kind: "number", cell: ({ connections }) => numberText(connections) },
            ]}
          />
          <p class="footnote">Time is the estimated share of one member's time, added over the members.</p>
        </Card>
      )}
    </>
  );
}

function Identity({ client: { name, address, userAgent, members, resources } }: { client: ClusterClient }): VNode {
  return (
    <div class="client-text">
      <strong>{terminalText(name === "" ? address : `${name} at ${address}`)}</strong>
      <div class="muted">{terminalText(`${userAgent} on ${members.join(", ")}`)}</div>
      <Lines texts={resources} />
    </div>
  );
}

function Lines({ texts }: { texts: readonly string[] }): VNode {
  return (
    <>
      {texts.map((text) => (
        <div key={text} class="mono">
          {terminalText(text)}
        </div>
      ))}
    </>
  );
}
