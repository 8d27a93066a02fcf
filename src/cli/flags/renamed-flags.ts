/**
 * Maps the `experimental-` flags that etcd 3.6 renamed to their new names, for hints to operators who upgrade. etcd 3.7
 * rejects the old names on the command line. In a configuration file it ignores them, which can silently disable a
 * check that the operator asked for.
 */
import type { FeatureName } from "../../etcd/member/config/config.ts";
import { SERVER_FLAGS } from "./server-flags.ts";

const PREFIX = "experimental-";
const GATES: Readonly<Record<string, FeatureName>> = {
  "compact-hash-check-enabled": "CompactHashCheck",
  "enable-lease-checkpoint": "LeaseCheckpoint",
  "enable-lease-checkpoint-persist": "LeaseCheckpointPersist",
  "initial-corrupt-check": "InitialCorruptCheck",
  "stop-grpc-service-on-defrag": "StopGRPCServiceOnDefrag",
  "txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
};

/** Returns the hint `--old is now --new` for each of the names that was renamed. */
export function renamedFlags(names: Iterable<string>): readonly string[] {
  return [...new Set(names)].flatMap((name) => {
    const successor = successorOf(name);
    return successor === undefined ? [] : [`--${name} is now --${successor}`];
  });
}

/**
 * Returns the replacement for a renamed flag, without dashes, or undefined. If the flag became a feature gate, the
 * result includes the gate: `feature-gates=Name=true|false`.
 */
export function successorOf(name: string): string | undefined {
  if (!name.startsWith(PREFIX)) return undefined;
  const rest = name.slice(PREFIX.length);
  const gate = GATES[rest];
  if (gate !== undefined) return `feature-gates=${gate}=true|false`;
  return SERVER_FLAGS.some((flag) => flag.name === rest) ? rest : undefined;
}
