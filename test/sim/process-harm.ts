/** Faults that slow a process without killing it: it is paused, or starved of CPU. */
import type { HarmTools } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";

export class ProcessHarm {
  readonly #tools: HarmTools;

  constructor(tools: HarmTools) {
    this.#tools = tools;
  }

  stop(node: SimulatedNode): void {
    const { process } = node;
    const { network, nodes } = this.#tools.cluster;
    process.stop();
    const isDeaf = this.#tools.random.chance(0.5);
    if (isDeaf) for (const other of nodes) if (other !== node) network.block(other.name, node.name);
    this.#tools.later(4000, () => {
      process.continue();
      // A resumed leader that is still cut off keeps acting as the leader.
      if (isDeaf) this.#tools.later(3000, () => network.healAll());
    });
  }

  /**
   * Throttles the process like a container that has used up its CPU quota. It may be cut off too, so that a leader
   * learns late that it was replaced.
   */
  throttle(node: SimulatedNode, { pauseMs, times }: { pauseMs: number; times: number }): void {
    const { world, network } = this.#tools.cluster;
    const { process } = node;
    if (this.#tools.random.chance(0.5)) {
      network.isolate(node);
      this.#tools.later(6000, () => network.rejoin(node));
    }
    const pause = (left: number): void => {
      if (!this.#tools.isActive() || left === 0) return;
      process.stop();
      world.setTimer(this.#tools.random.integer(pauseMs), () => {
        process.continue();
        world.setTimer(this.#tools.random.integer(20), () => pause(left - 1));
      });
    };
    pause(times);
  }
}
