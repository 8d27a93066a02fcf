/** Network faults between members: links that are cut in one or both directions, and degradation of all links. */
import type { HarmTools } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";

export class NetworkHarm {
  readonly #tools: HarmTools;

  constructor(tools: HarmTools) {
    this.#tools = tools;
  }

  /** Drops the member's outgoing packets until the network is healed. */
  silence(node: SimulatedNode, withinMs: number): void {
    const { network, nodes } = this.#tools.cluster;
    for (const other of nodes) if (other !== node) network.block(node.name, other.name);
    this.#tools.later(withinMs, () => network.healAll());
  }

  /** The member looks dead to the others, but goes on running. */
  reject(node: SimulatedNode): void {
    const { cluster, random } = this.#tools;
    const spreadMs = random.chance(0.5) ? 1 : 1500;
    for (const other of cluster.nodes)
      if (other !== node) this.#tools.later(spreadMs, () => cluster.network.reject(node.name, other.name));
    this.#tools.later(6000, () => cluster.network.healAll());
  }

  partition(victim: () => SimulatedNode | undefined): void {
    const { network, nodes } = this.#tools.cluster;
    const names = nodes.map((node) => node.name);
    const dice = this.#tools.random.integer(4);
    if (dice === 0) {
      // Cuts one direction between two members.
      const from = names[this.#tools.random.integer(names.length)]!;
      const to = names[this.#tools.random.integer(names.length)]!;
      if (from !== to) network.block(from, to);
    } else if (dice === 1) {
      // Cuts all incoming or all outgoing links of one member.
      const one = victim()?.name ?? names[0]!;
      const deaf = this.#tools.random.chance(0.5);
      for (const other of names) if (other !== one) network.block(deaf ? other : one, deaf ? one : other);
    } else {
      const side = new Set(names.filter(() => this.#tools.random.chance(0.4)));
      if (dice === 3) {
        side.clear();
        side.add(victim()?.name ?? names[0]!);
      }
      for (const a of names) for (const b of names) if (side.has(a) !== side.has(b)) network.block(a, b);
    }
    this.#tools.later(6000, () => network.healAll());
  }

  worsen(): void {
    const { weather } = this.#tools.cluster.network;
    weather.loss = this.#tools.random.integer(30) / 100;
    weather.duplication = this.#tools.random.integer(20) / 100;
    weather.delayMaxMs = 1 + this.#tools.random.integer(200);
    weather.reorder = this.#tools.random.chance(0.7);
    this.#tools.later(5000, () => this.clear());
  }

  clear(): void {
    Object.assign(this.#tools.cluster.network.weather, {
      loss: 0.002,
      duplication: 0.002,
      delayMinMs: 0.1,
      delayMaxMs: 3,
    });
  }
}
