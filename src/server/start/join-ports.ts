/** A starting member's reserved ports, which it gives up while it searches for its cluster and then takes again. */
import { type Clock, sleep } from "../../io/clock.ts";
import { closePorts, type ReservedPorts } from "../cluster/listeners.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { StartPorts } from "./inquiry.ts";

/** Each member dials a missing peer every 100 ms. The first start of a lone founder takes this much longer. */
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
    this.#ports = undefined;
  }

  /** Undefined while they are released, or the member's. */
  get held(): ReservedPorts | undefined {
    return this.#ports;
  }

  async hold(): Promise<void> {
    await this.reserved();
  }

  /** Rejects with ListenError. */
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
    // A Raft stream that came earlier waits on the port, and its peer does not dial again meanwhile.
    const counts = servers.map(
      (server) => new Promise<number>((done) => server.getConnections((_, count) => done(count))),
    );
    return isDialed || (await Promise.all(counts)).some((count) => count > 0);
  }

  /** The member's listeners own the ports now. A later start reserves them again. */
  handOver(): void {
    this.#ports = undefined;
  }

  release(): void {
    if (this.#ports !== undefined) closePorts(this.#ports);
    this.#ports = undefined;
  }
}
