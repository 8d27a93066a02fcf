/**
 * Members on 127.0.0.1, each with a limit on its disk, CPU or memory, or behind a relay that delays its peer traffic.
 */
import { tmpdir } from "node:os";
import { LoopbackNetwork, type MemberAddress, type MemberNetwork } from "../../test/real/member-network.ts";
import { type ControlGroup, cpuGroup, diskGroup, memoryGroup } from "../../test/support/control-group.ts";
import { delayingRelay, type Relay } from "../../test/support/delaying-relay.ts";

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
  readonly #relays: Relay[] = [];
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
    const relay = roundTripMs ? await delayingRelay(address.peerUrl, { host: "127.0.0.1", roundTripMs }) : undefined;
    if (relay !== undefined) this.#relays.push(relay);
    return { ...address, peerUrl: relay?.url ?? address.peerUrl, command: groups.flatMap(({ command }) => command) };
  }

  /** A member advertises its relay's address, and the relay forwards to the member's listener. */
  flagsOf(at: number): string[] {
    return [`--listen-peer-urls=${this.#listenUrls[at]}`];
  }

  close(): void {
    for (const group of this.#groups.splice(0)) group.remove();
    for (const relay of this.#relays.splice(0)) relay.close();
  }
}
