/** An SVG bar chart of costs relative to etcd's. It has its own background, so it is legible on dark pages too. */

export interface Bar {
  readonly label: string;
  readonly ratio: number;
}

/** Figures in the chart, with their labels. */
const CHARTED: Readonly<Record<string, string>> = {
  "steady: CPU us per update": "CPU per update",
  "steady: p50 ms": "latency, p50",
  "steady: p99 ms": "latency, p99",
  "steady: progress request p50 ms": "progress request, p50",
  "steady: disk kB per update and member": "bytes written to disk",
  "flat out: updates per s": "flat out: time per update",
  "idle: millicores per member": "CPU when idle",
  "compaction: CPU us per old revision": "CPU of a compaction",
  "end: peak resident MiB per member": "peak resident memory",
  "end: anonymous MiB per member": "anonymous memory",
  "just started: CPU us per update": "just started: CPU per update",
  "just started: p99 ms": "just started: latency, p99",
};

const WIDTH = 720;
const LEFT = 210;
const RIGHT = 56;
const TOP = 60;
const ROW = 26;

/** The bars for those of kubeload's figures that have a ratio to etcd's. A rate becomes a cost. */
export function kubeloadBars(ratios: Readonly<Record<string, number>>): Bar[] {
  return Object.entries(CHARTED)
    .map(([figure, label]) => ({
      label,
      ratio: (ratios[figure] ?? Number.NaN) ** (figure.endsWith(" per s") ? -1 : 1),
    }))
    .filter(({ ratio }) => Number.isFinite(ratio));
}

export function ratioChart(title: string, bars: readonly Bar[]): string {
  const unit = Math.floor((WIDTH - LEFT - RIGHT) / Math.max(1, ...bars.map(({ ratio }) => ratio)));
  const bottom = TOP + bars.length * ROW;
  const rows = bars.flatMap(({ label, ratio }, index) => {
    const y = TOP + index * ROW;
    const color = ratio <= 1 ? "#2a78c2" : "#d9822b";
    return [
      `<text x="${LEFT - 10}" y="${y + 14}" text-anchor="end">${label}</text>`,
      `<rect x="${LEFT}" y="${y}" width="${Math.round(ratio * unit)}" height="18" fill="${color}"/>`,
      `<text x="${WIDTH - 16}" y="${y + 14}" text-anchor="end">${ratio.toFixed(2)}</text>`,
    ];
  });
  const size = `width="${WIDTH}" height="${bottom + 10}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif" font-size="13" fill="#1f2328">`,
    `<rect ${size} rx="6" fill="#fff"/>`,
    `<text x="16" y="24" font-weight="bold">${title}</text>`,
    ...rows,
    `<path d="M${LEFT + unit} ${TOP - 6}V${bottom}" stroke="#1f2328" stroke-dasharray="4 3"/>`,
    `<text x="${LEFT + unit}" y="${TOP - 11}" text-anchor="middle">etcd</text>`,
    "</svg>\n",
  ].join("\n");
}
