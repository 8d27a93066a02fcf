/**
 * Reads the Lease with which Kubernetes' controller managers elect their leader. A candidate takes it if it has no
 * holder, or has not changed for its duration. A leader that cannot renew it exits.
 */
import { rawBytes } from "../../../base/text/raw-text.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import { unreadableReason } from "../../kubernetes/decode.ts";
import { textAt, valueAt } from "../../kubernetes/document.ts";
import { renewTimeMs } from "../../kubernetes/lease-clock.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { readKey } from "../source/scan.ts";
import type { Cancellable, Entry, Source } from "../source/source.ts";
import { leaseKeyOf } from "./resources.ts";

/** The start of the holder's name while a command pauses the controllers. */
export const HOLDER_PREFIX = "etcdctl-pause_";
/** We hold the Lease for this many of its durations at a time, which outlasts the restart of an etcd member. */
export const HOLD_FACTOR = 2;
const DURATION_SECONDS = 15;
/** A leader's deadline is shorter than the duration, but begins only with its next attempt, by default within 2 s. */
const RETRY_PERIOD_MS = 2000;

export const STOP_HINT = "stop kube-controller-manager, repeat this with --controllers-restarted, and start it again.";

export interface ControllerLease {
  readonly entry: Entry;
  /** Empty if there is none. */
  readonly holder: string;
  /** The duration that the controller managers use. */
  readonly durationSeconds: number;
  readonly renewedMs: number | undefined;
  /** How long a controller manager may go on after it has lost this Lease. */
  readonly waitMs: number;
}

/** A control plane whose controllers must not run during the write. */
export interface Pause {
  readonly root: string;
  /** The first key that needs the pause. */
  readonly cause: string;
  readonly waitMs: number;
  /** Why the controllers cannot be paused, if so. */
  readonly obstacle: string | undefined;
}

/** Returns the Lease, or why it cannot be used, or undefined if no control plane runs under this root. */
export async function readLease(
  cluster: Source,
  root: string,
  options: Cancellable,
): Promise<ControllerLease | string | undefined> {
  const key = leaseKeyOf(root);
  try {
    const entry = await readKey(cluster, rawBytes(key), options);
    if (entry !== undefined) return leaseOf(entry);
    // An API server creates this Namespace again if it is missing.
    const isRunning = (await readKey(cluster, rawBytes(`${root}namespaces/kube-system`), options)) !== undefined;
    return isRunning ? `it runs without leader election, as ${key} is missing` : undefined;
  } catch (error) {
    if (error instanceof EtcdError && error.kind === "PermissionDenied") return `you may not read ${key}`;
    throw error;
  }
}

function leaseOf(entry: Entry): ControllerLease | string {
  const value = decodeStored(entry);
  if (textAt(value.object, "kind") !== "Lease") return `its Lease is ${unreadableReason(value) ?? "not a Lease"}`;
  const holder = textAt(value.object, "spec", "holderIdentity");
  const seconds = Number(valueAt(value.object, "spec", "leaseDurationSeconds") ?? 0);
  // A leader that gives the Lease up leaves a duration of one second in it.
  const isKnown = seconds > (holder === "" ? 1 : 0);
  const durationSeconds = isKnown
    ? Math.ceil(seconds / (holder.startsWith(HOLDER_PREFIX) ? HOLD_FACTOR : 1))
    : DURATION_SECONDS;
  const waitMs = holder === "" ? 0 : durationSeconds * 1000 + RETRY_PERIOD_MS;
  return { entry, holder, durationSeconds, renewedMs: renewTimeMs(entry), waitMs };
}

/** Returns the pauses for the result of `pauseCauses()`. */
export async function pausesFor(
  cluster: Source,
  causes: ReadonlyMap<string, string | undefined>,
  options: Cancellable,
): Promise<Pause[]> {
  const pauses: Pause[] = [];
  for (const [root, key] of causes) {
    const lease = await readLease(cluster, root, options);
    // After an interrupted command, the former leader may still be at work on what the plan revives.
    const isInterrupted = typeof lease === "object" && lease.holder.startsWith(HOLDER_PREFIX);
    const cause = key ?? (isInterrupted ? leaseKeyOf(root) : undefined);
    if (cause === undefined || lease === undefined) continue;
    const isUsable = typeof lease === "object";
    pauses.push({ root, cause, waitMs: isUsable ? lease.waitMs : 0, obstacle: isUsable ? undefined : lease });
  }
  return pauses;
}

export function pauseText({ root, cause, waitMs, obstacle }: Pause): string {
  return terminalText(
    obstacle === undefined
      ? `kube-controller-manager of ${root} is paused for ${Math.ceil(waitMs / 1000)} s and the time of the write, and restarts, because of ${cause}`
      : `kube-controller-manager must not run while ${cause} is written, and cannot be paused: ${obstacle}`,
  );
}
