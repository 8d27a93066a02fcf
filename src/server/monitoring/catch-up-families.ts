/** Members that are catching up. These families have samples only meanwhile, and etcd has none of them. */
import type { MetricFamilies } from "../../api/http/metric-families.ts";
import { idHex } from "../../base/bytes.ts";
import type { CatchUp } from "../../base/catch-up.ts";
import type { CatchUpMetrics } from "../member/metrics/catch-up-metrics.ts";

type Figure = Exclude<keyof CatchUp, "phase" | "problem">;

const FIGURES: readonly (readonly [name: string, figure: Figure, help: string])[] = [
  ["entries_behind", "entriesBehind", "Committed entries that a member which is catching up still lacks."],
  ["entries_per_second", "entriesPerSecond", "Entries that it has taken per second, over the last 10 seconds."],
  ["received_bytes", "receivedBytes", "Bytes of the leader's database that it has received."],
  ["database_bytes", "totalBytes", "Size of the database that it is receiving, if the leader announces it."],
  ["bytes_per_second", "bytesPerSecond", "Bytes of the database received per second, over the last 10 seconds."],
  ["remaining_seconds", "secondsLeft", "Estimated time until its phase ends. Absent while it does not gain."],
];

export function catchUpFamilies(families: MetricFamilies, { members }: CatchUpMetrics): void {
  families.gauge(
    "etcd_ts_catch_up_phase",
    "1 for a member that is catching up, as reported by itself and by the leader: database, installing or entries.",
    () => [...members].map(([id, { phase }]) => ({ labels: { member: idHex(id), phase }, value: 1 })),
  );
  families.gauge(
    "etcd_ts_catch_up_not_gaining",
    "1 for a member that is catching up and does not gain, by cause: stalled, slow or snapshots.",
    () =>
      [...members].flatMap(([id, { problem }]) =>
        problem === undefined ? [] : { labels: { member: idHex(id), cause: problem }, value: 1 },
      ),
  );
  for (const [name, figure, help] of FIGURES)
    families.gauge(`etcd_ts_catch_up_${name}`, help, () =>
      [...members].flatMap(([id, { [figure]: value }]) =>
        value === undefined ? [] : { labels: { member: idHex(id) }, value },
      ),
    );
}
