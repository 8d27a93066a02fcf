/**
 * Shows what a live member's database file consists of. For etcd-ts, also shows the history size and growth of each
 * resource (key prefix).
 */
import type { VNode } from "preact";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { nameText } from "../../key-names.ts";
import type { DatabaseFile } from "../../protocol.ts";
import { Card, Meter, Table } from "../components/layout.tsx";
import { bytesText } from "../format.ts";

const RESOURCES_SHOWN = 6;

export function FileCards({ file }: { file: DatabaseFile }): VNode {
  const { endpoint, sizeBytes, quotaBytes, historyBytes, resources } = file;
  const parts = [
    { name: "Live data", bytes: file.liveBytes },
    ...(historyBytes === undefined ? [] : [{ name: "History", bytes: historyBytes }]),
    { name: historyBytes === undefined ? "History and overhead" : "Overhead", bytes: file.overheadBytes },
    { name: "Free pages", bytes: file.freeBytes },
  ];
  const quota = quotaBytes === undefined ? "" : ` of a quota of ${bytesText(quotaBytes)}`;
  const partsCard = (
    <Card title="Database file" note={`${bytesText(sizeBytes)}${quota}, at ${terminalText(endpoint)}`}>
      <Table
        rows={parts}
        rowKey={({ name }) => name}
        columns={[
          { title: "Part", kind: "wide", cell: ({ name }) => name },
          { title: "Share", cell: ({ bytes }) => <Meter fraction={bytes / sizeBytes} /> },
          { title: "Size", kind: "number", cell: ({ bytes }) => bytesText(bytes) },
        ]}
      />
    </Card>
  );
  if (resources.length === 0) return partsCard;
  return (
    <div class="columns">
      {partsCard}
      <Card title="History and growth" note="of the largest resources">
        <Table
          rows={resources.filter(({ isRefused }, rank) => isRefused || rank < RESOURCES_SHOWN)}
          rowKey={({ name }) => name}
          columns={[
            {
              title: "Resource",
              kind: "wide",
              cell: ({ name, isRefused }) => (
                <>
                  {isRefused && <strong>Refused: </strong>}
                  <span class="mono">{nameText(name)}</span>
                </>
              ),
            },
            { title: "Live", kind: "number", cell: ({ liveBytes }) => bytesText(liveBytes) },
            { title: "History", kind: "number", cell: (resource) => bytesText(resource.historyBytes) },
            {
              title: "Per minute",
              kind: "number",
              cell: ({ growthBytesPerSecond: rate }) => `${rate < 0 ? "-" : "+"}${bytesText(60 * Math.abs(rate))}`,
            },
          ]}
        />
      </Card>
    </div>
  );
}
