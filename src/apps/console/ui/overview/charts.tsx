/** Live charts with one line for each member. */
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import type { Member, Overview, Readings } from "../../protocol.ts";
import { Card } from "../components/layout.tsx";
import { useWidth } from "../components/use-width.ts";
import { bytesText, numberText, timeText } from "../format.ts";
import { useStore } from "../state/store.ts";
import { theme } from "../state/theme.ts";
import { memberRows } from "./members.tsx";

const HEIGHT_PX = 132;
const WINDOW_MIN_MS = 30_000;

interface ChartProps {
  overview: Overview;
  title: string;
  note: string;
  reading: keyof Readings;
  format: (value: number) => string;
  /**
   * A limit to draw as a dashed line. It is hidden until the values reach a tenth of it, because it would flatten the
   * curves.
   */
  limit?: number | undefined;
}

/** The smallest quota of any member. */
export function quotaOf(members: readonly Member[]): number | undefined {
  const quotas = members.map(({ state }) => state?.quotaBytes ?? 0).filter((bytes) => bytes > 0);
  return quotas.length === 0 ? undefined : Math.min(...quotas);
}

export function Charts(overview: Overview): VNode {
  const quota = quotaOf(overview.health.members);
  const has = (reading: keyof Readings): boolean =>
    overview.samples.some(({ members }) => Object.values(members).some((each) => each[reading] !== null));
  // Older versions of etcd have no request latency metric, so show the apply latency instead.
  const onlyApply = has("applyMs") && !has("latencyMs");
  const time = { overview, note: "99th percentile", format: (ms: number) => `${Number(ms.toPrecision(3))} ms` };
  return (
    <div class="columns">
      <Chart overview={overview} title="Requests" note="per second" reading="requestsPerSecond" format={numberText} />
      <Chart
        {...time}
        title={onlyApply ? "Apply latency" : "Request latency"}
        reading={onlyApply ? "applyMs" : "latencyMs"}
      />
      <Chart {...time} title="Disk syncs" reading="syncMs" />
      <Chart
        overview={overview}
        title="Database size"
        note={quota ? `quota ${bytesText(quota)}` : ""}
        reading="sizeBytes"
        format={bytesText}
        limit={quota}
      />
    </div>
  );
}

function Chart({ overview, title, note, reading, format, limit = Infinity }: ChartProps): VNode {
  const [ref, width] = useWidth();
  const plot = useRef<uPlot>(null);
  const [hovered, setHovered] = useState<number>();
  const rows = memberRows(overview);
  const times = overview.samples.map(({ timeMs }) => timeMs);
  const lines = rows.map(({ member }) =>
    overview.samples.map(({ members }) => members[member?.id ?? ""]?.[reading] ?? null),
  );
  const values = lines.flat().filter((value) => value !== null);
  const shownLimit = Math.max(...values) >= limit / 10 ? limit : null;
  const shape = [width, rows.length, useStore(theme)];
  useLayoutEffect(() => {
    const hooks = { setCursor: [({ cursor }: uPlot) => setHovered(cursor.idx ?? undefined)] };
    plot.current = new uPlot({ ...plotOptions(rows.length, format), width, hooks }, undefined, ref.current!);
    return () => plot.current!.destroy();
  }, shape);
  useLayoutEffect(
    () => plot.current!.setData([times, ...lines, times.map(() => shownLimit)]),
    [overview.samples, ...shape],
  );
  const sample = overview.samples[hovered ?? -1];
  const isGap = sample !== undefined && Object.keys(sample.members).length === 0;
  return (
    <Card title={title} note={isGap ? "not measured" : sample ? `${note}, at ${timeText(sample.timeMs)}` : note}>
      <div class="chart">
        <div
          ref={ref}
          class={values.length === 0 ? "blank" : ""}
          style={{ height: `${HEIGHT_PX}px` }}
          role="img"
          aria-label={`${title} over time`}
        />
        {values.length === 0 && <p class="muted">No measurements yet</p>}
      </div>
      <ul class="legend">
        {rows.map(({ name }, i) => {
          const value = lines[i]!.at(hovered ?? -1) ?? null;
          return (
            <li key={name} class="row member">
              <span class={`dot series-${i % 8}`} />
              <span class="muted clip">{name}</span>
              {value === null ? "–" : format(value)}
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function plotOptions(lineCount: number, format: ChartProps["format"]): Omit<uPlot.Options, "width"> {
  const color = (name: string): string =>
    getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
  const axis = { stroke: color("muted"), font: "11px Inter, sans-serif", ticks: { show: false } };
  // A measurement with a gap on both sides has no line segment, so draw it as a point.
  const isolated = ({ data }: uPlot, series: number): number[] =>
    Array.from(data[series]!).flatMap((value, i, all) =>
      value !== null && (all[i - 1] ?? null) === null && (all[i + 1] ?? null) === null ? i : [],
    );
  const lines = Array.from({ length: lineCount }, (_, i) => {
    const stroke = color(`series-${i % 8}`);
    return {
      stroke,
      width: 1.75,
      points: { show: false, filter: isolated, fill: stroke, size: 4 },
    };
  });
  return {
    height: HEIGHT_PX,
    ms: 1,
    padding: [12, 26, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: "overview" } },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times[times.length - 1] ?? Date.now();
          return [Math.min(times[0] ?? last, last - WINDOW_MIN_MS), last];
        },
      },
      y: { range: (_, __, max) => [0, 1.15 * (max || 1)] },
    },
    axes: [
      { ...axis, size: 24, space: 75, grid: { show: false }, values: (_, ticks) => ticks.map(timeText) },
      {
        ...axis,
        size: 60,
        space: 22,
        grid: { stroke: color("border"), width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [{}, ...lines, { stroke: color("bad"), dash: [5, 5], points: { show: false } }],
  };
}
