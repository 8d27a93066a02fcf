/**
 * Flags that have other names since etcd 3.6. Release 3.7 knows the old ones no more: on a command line it refuses
 * them, in a configuration file it passes over them, and a check that was wished for is not made. Operators who come
 * from an older release are told the new name here.
 */
import type { FeatureName } from "../../server/config/config.ts";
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

/** `--old is now --new` for each name that has a successor. */
export function renamedFlags(names: Iterable<string>): readonly string[] {
  return [...new Set(names)].flatMap((name) => {
    const successor = successorOf(name);
    return successor === undefined ? [] : [`--${name} is now --${successor}`];
  });
}

/** The flag without dashes, with its value if that is fixed. */
export function successorOf(name: string): string | undefined {
  if (!name.startsWith(PREFIX)) return undefined;
  const rest = name.slice(PREFIX.length);
  const gate = GATES[rest];
  if (gate !== undefined) return `feature-gates=${gate}=true|false`;
  return SERVER_FLAGS.some((flag) => flag.name === rest) ? rest : undefined;
}
