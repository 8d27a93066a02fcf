/**
 * The reserved ports of a starting member: ports that are bound, but not served yet. The member releases them while it
 * searches for its cluster, and reserves them again afterwards.
 */
import { type Clock, sleep } from "../base/io/clock.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import type { StartPorts } from "./inquiry.ts";
import { closePorts, type ReservedPorts } from "./listeners/listeners.ts";

/**
 * How long to wait for a TCP connection from a peer. Members dial a missing peer every 100 ms. This delays the first
 * start of a member whose --initial-cluster lists only itself.
 */
const CONNECTION_WAIT_MS = 250;

export class JoinPorts implements StartPorts {
  readonly #config: Pick<MemberConfig, "listenPeerUrls">;
  readonly #clock: Clock;
  readonly #reserve: () => Promise<ReservedPorts>;
  #ports: ReservedPorts | undefined;

  constructor(config: Pick<MemberConfig, "listenPeerUrls">, clock: Clock, reserve: () => Promise<ReservedPorts>) {
    this.#config = config;
    this.#clock = clock;
    this.#reserve = reserve;
  }

  /**
   * The reserved ports. Undefined while they are released, and after they were handed over to the member's listeners.
   */
  get held(): ReservedPorts | undefined {
    return this.#ports;
  }

  async hold(): Promise<void> {
    await this.reserved();
  }

  /** Reserves the ports unless they are reserved already. Rejects with ListenError. */
  async reserved(): Promise<ReservedPorts> {
    this.#ports ??= await this.#reserve();
    return this.#ports;
  }

  async isDialed(): Promise<boolean> {
    const ports = await this.reserved();
    const servers = this.#config.listenPeerUrls.flatMap(({ host }) => ports.get(host)?.server ?? []);
    if (servers.length === 0) return false;
    let isDialed = false;
    const onConnection = (): void => {
      isDialed = true;
    };
    for (const server of servers) server.on("connection", onConnection);
    await sleep(this.#clock, CONNECTION_WAIT_MS);
    for (const server of servers) server.off("connection", onConnection);
    // Also count open connections. A Raft stream that connected earlier is still waiting, and its peer does not dial
    // again meanwhile.
    const counts = servers.map(
      (server) => new Promise<number>((done) => server.getConnections((_, count) => done(count))),
    );
    return isDialed || (await Promise.all(counts)).some((count) => count > 0);
  }

  /** Records that the member's listeners have taken over the ports. A later start reserves them again. */
  handOver(): void {
    this.#ports = undefined;
  }

  release(): void {
    if (this.#ports !== undefined) closePorts(this.#ports);
    this.#ports = undefined;
  }
}
