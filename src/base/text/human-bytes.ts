/** Byte counts as go-humanize prints them. */
const BYTE_UNITS = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

/** Formats a size such as `20 kB` or `2.1 GB`, in powers of 1000. Values below ten get one decimal digit. */
export function humanBytes(count: number): string {
  if (count < 10) return `${count} B`;
  const exponent = Math.floor(Math.log(count) / Math.log(1000));
  const value = Math.floor((count / 1000 ** exponent) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : halfToEven(value)} ${BYTE_UNITS[exponent]}`;
}

/** Rounds like Go's `%.0f`, which rounds halves to even. toFixed does not. */
function halfToEven(value: number): number {
  const down = Math.floor(value);
  const rest = value - down;
  return rest > 0.5 || (rest === 0.5 && down % 2 === 1) ? down + 1 : down;
}

/** Formats the progress of a transfer, for example "3.0 MB of 10 MB (30%)". */
export function progressText({ receivedBytes, totalBytes }: Record<"receivedBytes" | "totalBytes", number>): string {
  const percent = Math.floor((100 * receivedBytes) / Math.max(1, totalBytes));
  return `${humanBytes(receivedBytes)} of ${humanBytes(totalBytes)} (${percent}%)`;
}
