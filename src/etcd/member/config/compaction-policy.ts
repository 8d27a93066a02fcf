/**
 * Parses --auto-compaction-mode and --auto-compaction-retention into a policy. Source of behaviour: etcd
 * embed.parseCompactionRetention.
 */
import { parseGoDuration } from "../../../base/go/go-duration.ts";
import type { AutoCompactionConfig } from "./config.ts";

export type AutoCompactionPolicy =
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly retentionRevisions: number };

export type PolicyResult =
  /** `policy` is undefined if automatic compaction is off. */
  | { readonly ok: true; readonly policy: AutoCompactionPolicy | undefined; readonly retentionNs: bigint }
  | { readonly ok: false; readonly reason: string };

const HOUR_NS = 3_600_000_000_000n;

/**
 * A plain number as the retention means hours or revisions, depending on the mode. Anything else is parsed as a
 * duration. As in etcd, revision mode takes a duration's nanoseconds as the number of revisions.
 */
export function compactionPolicy(config: AutoCompactionConfig): PolicyResult {
  const text = config.retention === "" ? "0" : config.retention;
  let retention: bigint;
  if (/^\+?[0-9]+$/.test(text) && BigInt(text.replace("+", "")) < 2n ** 63n) {
    const count = BigInt(text.replace("+", ""));
    retention = config.mode === "periodic" ? BigInt.asIntN(64, count * HOUR_NS) : count;
  } else {
    const parsed = parseGoDuration(text);
    if (!parsed.ok) return { ok: false, reason: `error parsing CompactionRetention: ${parsed.reason}` };
    retention = parsed.ns;
  }
  if (retention === 0n) return { ok: true, policy: undefined, retentionNs: retention };
  const policy: AutoCompactionPolicy =
    config.mode === "periodic"
      ? { mode: "periodic", retentionMs: Number(retention) / 1e6 }
      : { mode: "revision", retentionRevisions: Number(retention) };
  return { ok: true, policy, retentionNs: retention };
}
