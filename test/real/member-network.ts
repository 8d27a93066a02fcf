/**
 * The network of a test cluster's members: either free ports of 127.0.0.1, or one network namespace each on a shared
 * bridge, where a link between two members can be cut in one direction.
 *
 * A cut is a permanent neighbour entry with an unused MAC address. Packets in that direction are lost without an error
 * at the sender, and those in the other direction arrive. It needs neither iptables nor a queueing discipline, only
 * `ip` and root.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { freePort } from "../support/free-port.ts";

export interface MemberAddress {
  /** host:port for clients. */
  readonly client: string;
  readonly peerUrl: string;
  /** The prefix of the member's command. */
  readonly command: readonly string[];
}

export interface MemberNetwork {
  /** The address of a further member. */
  add(): Promise<MemberAddress>;
  close(): void;
}

export class LoopbackNetwork implements MemberNetwork {
  async add(): Promise<MemberAddress> {
    return {
      client: `127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
      command: [],
    };
  }

  close(): void {}
}

const NOBODY = "02:ee:ee:ee:ee:ee";
/**
 * The distance between the IDs of one process's networks. Adjacent IDs belong to processes that started at the same
 * time.
 */
const ID_STEP = 1021;
let networksMade = 0;

/** Why no namespaces can be made here, or false. For a test's `skip`. */
export function namespacesMissing(): false | string {
  if (process.getuid?.() !== 0) return "network namespaces need root";
  const network = new NamespaceNetwork();
  try {
    network.open();
    return false;
  } catch (error) {
    return `network namespaces cannot be made here: ${error instanceof Error ? error.message : String(error)}`;
  } finally {
    network.close();
  }
}

export class NamespaceNetwork implements MemberNetwork {
  readonly #id: number;
  readonly #bridge: string;
  #count: number;

  constructor() {
    this.#id = (process.pid + ID_STEP * networksMade++) % 65_536;
    this.#bridge = `ets${this.#id}`;
    this.#count = 0;
  }

  /** The address at which members reach this process. */
  get bridgeHost(): string {
    return this.#host(254);
  }

  /** Makes the bridge. Throws with the output of `ip`. */
  open(): void {
    ip("link", "add", this.#bridge, "type", "bridge");
    ip("addr", "add", `${this.bridgeHost}/24`, "dev", this.#bridge);
    ip("link", "set", this.#bridge, "up");
  }

  async add(): Promise<MemberAddress> {
    if (this.#count === 0) this.open();
    const at = this.#count++;
    const name = this.#namespace(at);
    ip("netns", "add", name);
    const outer = `${this.#bridge}v${at}`;
    ip("link", "add", outer, "type", "veth", "peer", "name", "eth0", "netns", name);
    ip("link", "set", outer, "master", this.#bridge, "up");
    ip("-n", name, "link", "set", "lo", "up");
    ip("-n", name, "link", "set", "eth0", "address", hardware(at), "up");
    ip("-n", name, "addr", "add", `${this.#host(at + 1)}/24`, "dev", "eth0");
    for (let other = 0; other < at; other++) {
      this.connect(at, other);
      this.connect(other, at);
    }
    return {
      client: `${this.#host(at + 1)}:2379`,
      peerUrl: `http://${this.#host(at + 1)}:2380`,
      command: ["ip", "netns", "exec", name],
    };
  }

  /** Like the `command` of a member's address, but keeps /sys, in which a member finds its control groups. */
  enter(at: number): string[] {
    return ["nsenter", `--net=/run/netns/${this.#namespace(at)}`];
  }

  /** From now on nothing that one member sends reaches the other. */
  cut(from: number, to: number): void {
    this.#neighbour(from, to, NOBODY);
  }

  connect(from: number, to: number): void {
    this.#neighbour(from, to, hardware(to));
  }

  /**
   * Drops a random share of the packets to and from a member, and returns a function that undoes this. Needs
   * `iptables`.
   * The receiver drops them, since TCP would learn of a drop at the sender.
   */
  losePackets(at: number, share: number): () => void {
    const change = (verb: "--append" | "--delete"): void => {
      for (let to = 0; to < this.#count; to++) {
        const source = to === at ? ["!", "--source", this.bridgeHost] : ["--source", this.#host(at + 1)];
        const rule = [...source, "-m", "statistic", "--mode", "random", "--probability", `${share}`, "-j", "DROP"];
        ip("netns", "exec", this.#namespace(to), "iptables", verb, "INPUT", ...rule);
      }
    };
    change("--append");
    return () => change("--delete");
  }

  /** Limits the bandwidth of all that reaches a member. Needs `tc`. */
  throttle(at: number, bytesPerSecond: number): void {
    const bucket = ["tbf", "rate", `${bytesPerSecond}bps`, "burst", "256kb", "latency", "50ms"];
    execFileSync("tc", ["qdisc", "replace", "dev", `${this.#bridge}v${at}`, "root", ...bucket]);
  }

  heal(): void {
    for (let from = 0; from < this.#count; from++)
      for (let to = 0; to < this.#count; to++) if (from !== to) this.connect(from, to);
  }

  close(): void {
    for (let at = 0; at < this.#count; at++) {
      // A socket that still retransmits would keep its namespace, and this link, for minutes.
      spawnSync("ip", ["link", "del", `${this.#bridge}v${at}`]);
      spawnSync("ip", ["netns", "del", this.#namespace(at)]);
    }
    spawnSync("ip", ["link", "del", this.#bridge]);
  }

  #neighbour(from: number, to: number, address: string): void {
    const entry = [this.#host(to + 1), "lladdr", address, "dev", "eth0", "nud", "permanent"];
    ip("-n", this.#namespace(from), "neigh", "replace", ...entry);
  }

  #namespace(at: number): string {
    return `etcd-ts-${this.#id}-${at}`;
  }

  #host(last: number): string {
    return `10.${200 + ((this.#id >> 8) & 31)}.${this.#id & 255}.${last}`;
  }
}

function hardware(at: number): string {
  return `02:00:00:00:00:${(at + 1).toString(16).padStart(2, "0")}`;
}

function ip(...args: string[]): void {
  const ran = spawnSync("ip", args, { encoding: "utf8" });
  if (ran.status !== 0) throw new Error(`ip ${args.join(" ")}: ${ran.stderr ?? String(ran.error)}`);
}
