/** Formats the clients of `etcdctl top`. */
import type { ClusterLoad, Load } from "../../../../base/client-load.ts";
import { clientText, isIdle } from "../../../../base/client-load.ts";
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { columns } from "./report-text.ts";

const HEADER = ["TIME", "READS/S", "WRITES/S", "SENT/S", "WATCHES", "CONNS", "CLIENT AND RESOURCES"];

/** `hasMore` says that --limit has left out clients. */
export function clientsText(load: ClusterLoad, format: string, hasMore: boolean): string {
  const rows = load.clients.map((client) => [...cells(client), [clientText(client), ...client.resources].join("  ")]);
  if (!isIdle(load.others)) rows.push([...cells(load.others), hasMore ? "(others; --limit 0 lists them)" : "(others)"]);
  const notes = Array.from(
    Map.groupBy(load.missingMembers, ({ reason }) => reason),
    ([reason, missing]) =>
      `${terminalText(`No clients from ${missing.map(({ member }) => member).join(", ")}: ${reason}`)}\n`,
  );
  return (load.members.length === 0 ? "" : columns(format, [HEADER, ...rows])) + notes.join("");
}

function cells(load: Load): string[] {
  return [
    `${(100 * load.timeShare).toFixed(1)}%`,
    load.readsPerSecond.toFixed(1),
    load.writesPerSecond.toFixed(1),
    humanBytes(Math.round(load.sentBytesPerSecond)),
    String(load.watches),
    String(load.connections),
  ];
}
