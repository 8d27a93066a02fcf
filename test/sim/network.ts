/**
 * The packet network between simulated members. It can drop, duplicate, delay and reorder packets, and cut links in one
 * or both directions. The protocols on top of it are in `member-network.ts` and `peer-requests.ts`.
 */
import type { SimulatedClock } from "./clock.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";

/** The network's current fault rates and delays. They change during a run. */
export interface NetworkWeather {
  /** Probabilities per packet. */
  loss: number;
  duplication: number;
  /** The range of packet delays in milliseconds; a few packets take ten times as long. */
  delayMinMs: number;
  delayMaxMs: number;
  /** False: packets of one link arrive in the order they were sent, as on a connection. */
  reorder: boolean;
}

/** The receiving end of a member's peer connections. */
export interface Listener {
  /** Called with the ID and URLs of a peer that has connected. */
  learn(id: bigint, urls: readonly string[]): void;
  receiveReport(from: bigint, report: Uint8Array): void;
}

export class SimulatedNetwork {
  readonly weather: NetworkWeather;
  readonly world: SimulatedClock;
  readonly #random: SeededRandom;
  /** By peer URL. */
  readonly #nodes: Map<string, SimulatedNode>;
  /** Directed links that carry nothing: "from>to". */
  readonly #blocked: Set<string>;
  /** Blocked links on which a firewall refuses connections. */
  readonly #rejected: Set<string>;
  /** Members that are cut off, even after the network is healed. */
  readonly #isolated: Set<string>;
  /** The simulated time at which each link was last restored. */
  readonly #healedMs: Map<string, number>;
  readonly #lastArrivalMs: Map<string, number>;
  /** Members whose links lose a tenth of their packets. As on TCP, each loss holds up the link for 200 ms. */
  readonly lossy: Set<string> = new Set();
  readonly #heldUntilMs: Map<string, number> = new Map();
  /** The listener of each node's latest process. */
  readonly #listeners: Map<SimulatedNode, Listener>;
  /** Called when a member sends its vote for another member. */
  onVote: ((voter: SimulatedNode, candidate: SimulatedNode) => void) | undefined;
  /** Packets and bytes that were sent. */
  packets: number;
  bytes: number;

  constructor(world: SimulatedClock, random: SeededRandom) {
    this.world = world;
    this.#random = random;
    this.weather = { loss: 0, duplication: 0, delayMinMs: 0.1, delayMaxMs: 2, reorder: true };
    this.#nodes = new Map();
    this.#blocked = new Set();
    this.#rejected = new Set();
    this.#isolated = new Set();
    this.#healedMs = new Map();
    this.#lastArrivalMs = new Map();
    this.#listeners = new Map();
    this.onVote = undefined;
    this.packets = 0;
    this.bytes = 0;
  }

  add(node: SimulatedNode): void {
    for (const url of node.peerUrls) this.#nodes.set(url, node);
  }

  nodeAt(urls: readonly string[]): SimulatedNode | undefined {
    for (const url of urls) {
      const node = this.#nodes.get(url);
      if (node !== undefined) return node;
    }
    return undefined;
  }

  block(from: string, to: string): void {
    this.#blocked.add(`${from}>${to}`);
  }

  /** Cuts the link in both directions, as a firewall does that resets and refuses connections. */
  reject(a: string, b: string): void {
    for (const link of [`${a}>${b}`, `${b}>${a}`]) {
      this.#blocked.add(link);
      this.#rejected.add(link);
    }
  }

  /** True if a connection from the member `from` to this node is refused. */
  refuses(from: string, { name, hasPower, running }: SimulatedNode): boolean {
    if (this.#rejected.has(`${from}>${name}`)) return true;
    return hasPower && running === undefined && this.openSinceMs(from, name) !== undefined;
  }

  /** Registers the listener that receives the node's connections from now on. */
  listen(node: SimulatedNode, listener: Listener): void {
    this.#listeners.set(node, listener);
  }

  /** A member connects to another, and announces its own URLs. */
  introduce(to: SimulatedNode, id: bigint, urls: readonly string[]): void {
    this.#listeners.get(to)?.learn(id, urls);
  }

  healAll(): void {
    for (const link of this.#blocked) this.#heal(link);
  }

  /** Restores the links among these members, and no others. */
  healAmong(nodes: readonly SimulatedNode[]): void {
    for (const from of nodes) for (const to of nodes) this.#heal(`${from.name}>${to.name}`);
  }

  #heal(link: string): void {
    if (this.#blocked.delete(link)) this.#healedMs.set(link, this.world.now());
    this.#rejected.delete(link);
  }

  /** Cuts a member off until it rejoins. */
  isolate({ name }: SimulatedNode): void {
    this.#isolated.add(name);
  }

  rejoin({ name }: SimulatedNode): void {
    if (!this.#isolated.delete(name)) return;
    for (const other of this.#nodes.values())
      for (const link of [`${name}>${other.name}`, `${other.name}>${name}`]) this.#healedMs.set(link, this.world.now());
  }

  isOpen(from: string, to: string): boolean {
    return !this.#blocked.has(`${from}>${to}`) && !this.#isolated.has(from) && !this.#isolated.has(to);
  }

  /** The simulated time since which both directions have been open. */
  openSinceMs(a: string, b: string): number | undefined {
    if (!this.isOpen(a, b) || !this.isOpen(b, a)) return undefined;
    return Math.max(this.#healedMs.get(`${a}>${b}`) ?? 0, this.#healedMs.get(`${b}>${a}`) ?? 0);
  }

  /**
   * Sends a packet: `deliver` runs at the other end once, never or, if duplicates are allowed, twice. `lost` is called
   * if the sender may notice a loss.
   */
  carry(
    from: string,
    to: string,
    bytes: number,
    deliver: () => void,
    options: { readonly lost?: () => void; readonly once?: boolean } = {},
  ): void {
    const { lost, once = true } = options;
    const { weather } = this;
    this.packets++;
    this.bytes += bytes;
    const random = this.#random;
    if (!this.isOpen(from, to) || random.chance(weather.loss)) {
      if (lost !== undefined && random.chance(0.3)) this.world.setTimer(random.integer(50), lost);
      return;
    }
    const copies = random.chance(weather.duplication) && !once ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      const spread = weather.delayMaxMs - weather.delayMinMs;
      let delay = weather.delayMinMs + (random.integer(1000) / 1000) * spread;
      if (random.chance(0.01)) delay *= 10;
      const link = `${from}>${to}`;
      let at = this.world.now() + delay + this.#heldMs(from, to);
      if (!weather.reorder) at = Math.max(at, this.#lastArrivalMs.get(link) ?? 0);
      this.#lastArrivalMs.set(link, at);
      this.world.setTimer(at - this.world.now(), () => {
        // The link may have been cut while the packet was in flight.
        if (this.isOpen(from, to)) deliver();
      });
    }
  }

  /** Delivers a health report after the mean packet delay. It draws no random number unless the link is lossy. */
  carryReport(from: SimulatedNode, to: SimulatedNode, id: bigint, report: Uint8Array): void {
    if (!this.isOpen(from.name, to.name)) return;
    const delayMs = (this.weather.delayMinMs + this.weather.delayMaxMs) / 2 + this.#heldMs(from.name, to.name);
    const listener = this.#listeners.get(to);
    to.process.setTimer(delayMs, () => listener?.receiveReport(id, report));
  }

  /** How long a packet that is sent now waits for a retransmission. */
  #heldMs(from: string, to: string): number {
    if (!this.lossy.has(from) && !this.lossy.has(to)) return 0;
    const [link, nowMs] = [`${from}>${to}`, this.world.now()];
    const isFree = (this.#heldUntilMs.get(link) ?? 0) <= nowMs;
    if (isFree && this.#random.chance(0.1)) this.#heldUntilMs.set(link, nowMs + 200);
    return Math.max(0, (this.#heldUntilMs.get(link) ?? 0) - nowMs);
  }

  delayMs(): number {
    return this.weather.delayMinMs + this.#random.integer(Math.ceil(this.weather.delayMaxMs) + 1);
  }
}
