/** The elections, alarms and repairs that this console has seen. */
import type { VNode } from "preact";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { Overview } from "../../protocol.ts";
import { Badge, Card, Table } from "../components/layout.tsx";
import { dateTimeText } from "../format.ts";

export function Events({ events }: Overview): VNode {
  if (events.length === 0) return <Card title="Events" note="No election, alarm or repair seen so far" />;
  return (
    <Card title="Events" note="Seen while this console was open">
      <Table
        rows={events}
        rowKey={({ timeMs, text }) => `${timeMs} ${text}`}
        columns={[
          { title: "Seen at", cell: ({ timeMs }) => dateTimeText(timeMs) },
          { title: "Type", cell: ({ type, tone }) => <Badge tone={tone}>{type}</Badge> },
          { title: "Event", kind: "wide", cell: ({ text }) => terminalText(text) },
        ]}
      />
    </Card>
  );
}
