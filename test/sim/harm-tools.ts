/** The interface that fault implementations need from the fault injector. */
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";

export interface HarmTools {
  readonly cluster: SimulatedCluster;
  readonly random: SeededRandom;
  /** False once fault injection has stopped. */
  readonly isActive: () => boolean;
  /** Any member that runs. */
  readonly any: () => SimulatedNode | undefined;
  /** Runs the action after a random delay of up to `maxMs`, unless fault injection has stopped by then. */
  readonly later: (maxMs: number, action: () => void) => void;
  /** Crashes a member, and restarts it later. */
  readonly crash: (node: SimulatedNode) => void;
}

/** Ignores errors: clients must expect rejections and lost responses. */
export function ignore(): void {}
