/** Parses sizes and long durations in the forms that operators write, such as `8GiB` and `7d`. */
import { type DurationResult, parseGoDuration } from "../go/go-duration.ts";

export type SizeResult =
  { readonly ok: true; readonly bytes: number } | { readonly ok: false; readonly reason: string };

/**
 * A number of bytes: `8GiB` and `8Gi` are powers of 1024, `8GB` and `8G` powers of 1000, as in Kubernetes. Case does
 * not matter, and a fraction (`1.5GiB`) is rounded down to whole bytes.
 */
export function parseSize(text: string): SizeResult {
  const match = /^(\d{1,30})(?:(?:\.(\d{1,30}))? ?([kmgtp])(i?)b?| ?b)?$/.exec(text.trim().toLowerCase());
  if (match === null) return { ok: false, reason: "expected a number of bytes or a size such as 8GiB or 500MB" };
  const [, whole = "", fraction = "", prefix = "b", binary] = match;
  const unit = (binary === "i" ? 1024n : 1000n) ** BigInt("bkmgtp".indexOf(prefix));
  const bytes = Number((BigInt(whole + fraction) * unit) / 10n ** BigInt(fraction.length));
  return Number.isSafeInteger(bytes) ? { ok: true, bytes } : { ok: false, reason: "a size must be less than 8PiB" };
}

/** A Go duration that may begin with days of 24 hours: `7d`, `1d12h`, `90m`. Never negative. */
export function parseLongDuration(text: string): DurationResult {
  const inHours = text.trim().replace(/^(\d+(?:\.\d+)?)d/, (_, days: string) => `${(Number(days) * 24).toFixed(9)}h`);
  const parsed = parseGoDuration(inHours);
  if (parsed.ok && parsed.ns >= 0n) return parsed;
  return { ok: false, reason: "expected a duration such as 30s, 15m, 12h or 7d" };
}
