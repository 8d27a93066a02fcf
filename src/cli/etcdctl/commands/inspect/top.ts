/** `etcdctl top`: shows the clients and their load, live write rates by prefix, and the most written keys. */
import { setTimeout as delay } from "node:timers/promises";
import { isatty } from "node:tty";
import { type Activity, ActivityMeter, followChanges, type Rate } from "../../../../apps/inspect/activity.ts";
import { limitClients } from "../../../../apps/inspect/cluster-load.ts";
import { groupingOf } from "../../../../apps/inspect/grouping.ts";
import { prefixSpan } from "../../../../apps/inspect/source/key-span.ts";
import type { ClusterLoad } from "../../../../base/client-load.ts";
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs, clock } from "../../connection/session.ts";
import { clientsText } from "./clients-text.ts";
import { groupOptions, outputFormat } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { columns, jsonLine } from "./report-text.ts";

const CLEAR_SCREEN = "\x1b[H\x1b[2J";
const INTERVAL_MIN_MS = 100;
const INTERVAL_MAX_MS = 24 * 3_600_000;

interface Report extends Activity, Omit<ClusterLoad, "others"> {
  readonly otherClients: ClusterLoad["others"];
  readonly time: string;
  readonly isConnected: boolean;
  readonly isPartial: boolean;
}

export async function runTop(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const groups = groupOptions(invocation);
  const format = outputFormat(invocation);
  const intervalMs = flags.durationMs("interval");
  if (intervalMs < INTERVAL_MIN_MS || intervalMs > INTERVAL_MAX_MS)
    throw badArgs("--interval must be between 100ms and 24h");
  const limit = flags.number("limit") || Number.POSITIVE_INFINITY;
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.survivingCluster();
    const meter = new ActivityMeter(await groupingOf(source, groups));
    const view = await source.view(prefixSpan(groups.prefix ?? ""));
    const loads = await inspection.loadReader();
    // Connect, and find the members that do not respond, during the first interval.
    void loads.read();
    const stop = new AbortController();
    const { signal } = stop;
    // A member without a leader refuses watches.
    let isConnected = !source.lacksQuorum;
    const printReports = async (): Promise<void> => {
      for (let left = flags.number("count") || Number.POSITIVE_INFINITY; left > 0; left--) {
        const startMs = clock.now();
        await delay(intervalMs, undefined, { signal });
        const whole = await loads.read();
        signal.throwIfAborted();
        const load = limitClients(whole, limit);
        const { others: otherClients, ...listed } = load;
        const activity = meter.take({ seconds: (clock.now() - startMs) / 1000, limit });
        const report = {
          time: new Date(clock.wallNow()).toISOString(),
          isConnected,
          isPartial: view.isPartial,
          ...activity,
          ...listed,
          otherClients,
        };
        const clients = clientsText(load, format, whole.clients.length > limit);
        inspection.print(format === "json" ? jsonLine(report) : reportText(report, { format, by: groups.by, clients }));
      }
      const cause = source.lacksQuorum ? "the cluster has no quorum" : "the connection is lost";
      if (!isConnected) throw new CommandExit(ExitCode.Error, `${cause}, so the report lacks writes`);
    };
    const following = followChanges(source, view, {
      signal,
      onEvent: (event) => meter.add(event),
      onConnection: (error) => (isConnected = error === undefined),
    });
    await Promise.race([following, printReports()]).finally(() => stop.abort());
  });
}

function reportText(report: Report, { format, by, clients }: Record<"format" | "by" | "clients", string>): string {
  const table = (title: string, rates: readonly Rate[]): string =>
    columns(format, [["WRITES/S", "DELETES/S", "BYTES/S", title], ...rates.map(cells)]);
  const scope = report.isPartial ? "  only the keys that you may read" : "";
  const state = report.isConnected ? "" : "  DISCONNECTED: writes are not seen";
  const tables = `${table(by.toUpperCase(), [...report.groups, report.total])}\n${table("HOTTEST KEYS", report.hottestKeys)}`;
  return `${isatty(1) ? CLEAR_SCREEN : ""}${report.time}${scope}${state}\n${clients}\n${tables}\n`;
}

function cells({ writesPerSecond, deletesPerSecond, bytesPerSecond, name }: Rate): string[] {
  return [writesPerSecond.toFixed(1), deletesPerSecond.toFixed(1), humanBytes(Math.round(bytesPerSecond)), name];
}
