/** The interface that fault implementations need from the fault injector. */
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";

export interface HarmTools {
  readonly cluster: SimulatedCluster;
  readonly random: SeededRandom;
  /** False once the harm is over. */
  readonly isActive: () => boolean;
  /** Any member that runs. */
  readonly any: () => SimulatedNode | undefined;
  /** Within that time, unless the harm is over by then. */
  readonly later: (maxMs: number, action: () => void) => void;
  /** Loses a member and brings it back. */
  readonly crash: (node: SimulatedNode) => void;
}

/** Refusals and lost answers are what clients live with. */
export function ignore(): void {}
