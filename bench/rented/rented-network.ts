/**
 * Members on 127.0.0.1, each with a limit on its disk, CPU or memory, or behind a relay that delays its peer traffic.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { LoopbackNetwork, type MemberAddress, type MemberNetwork } from "../../test/real/member-network.ts";
import { type ControlGroup, cpuGroup, diskGroup, memoryGroup } from "../../test/support/control-group.ts";

export interface Machine {
  readonly iops?: number;
  /** Only with `iops`. */
  readonly readBytesPerSecond?: number;
  readonly cpus?: number;
  readonly megabytes?: number | undefined;
  readonly roundTripMs?: number | undefined;
}

export class RentedNetwork implements MemberNetwork {
  readonly #machine: Machine;
  readonly #groups: ControlGroup[] = [];
  readonly #relays: Server[] = [];
  readonly #listenUrls: string[] = [];

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  async add(): Promise<MemberAddress> {
    const { iops, readBytesPerSecond, cpus, megabytes, roundTripMs } = this.#machine;
    const address = await new LoopbackNetwork().add();
    const memory = megabytes ? memoryGroup(megabytes) : undefined;
    if (typeof memory === "string") throw new Error(memory);
    const disk = iops ? diskGroup(tmpdir(), iops, readBytesPerSecond) : undefined;
    const groups = [memory, disk, cpus ? cpuGroup(cpus) : undefined].filter((group) => group !== undefined);
    this.#groups.push(...groups);
    this.#listenUrls.push(address.peerUrl);
    const peerUrl = roundTripMs
      ? await this.#relay(Number(new URL(address.peerUrl).port), roundTripMs)
      : address.peerUrl;
    return { ...address, peerUrl, command: groups.flatMap(({ command }) => command) };
  }

  /** A member advertises its relay, and listens behind it. */
  flagsOf(at: number): string[] {
    return [`--listen-peer-urls=${this.#listenUrls[at]}`];
  }

  close(): void {
    for (const group of this.#groups.splice(0)) group.remove();
    for (const relay of this.#relays.splice(0)) relay.close();
  }

  async #relay(port: number, roundTripMs: number): Promise<string> {
    const relay = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: "127.0.0.1", port, noDelay: true });
      forward(near, far, roundTripMs / 2);
      forward(far, near, roundTripMs / 2);
    });
    this.#relays.push(relay);
    await once(relay.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  }
}

/** Timers of one length fire in order. The bandwidth is not limited. */
function forward(from: Socket, to: Socket, delayMs: number): void {
  from.on("data", (chunk) => setTimeout(() => to.write(chunk), delayMs));
  from.on("close", () => setTimeout(() => to.end(), delayMs));
  from.on("error", () => from.destroy());
}
