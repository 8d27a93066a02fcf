/** Members on ports of 127.0.0.1, each with a limit on its memory and maybe on its CPU, as in a container. */
import { type ControlGroup, cpuGroup, type MemoryGroup, memoryGroup } from "../support/control-group.ts";
import { LoopbackNetwork, type MemberAddress, type MemberNetwork } from "./member-network.ts";

export class ContainerNetwork implements MemberNetwork {
  /** In the order of the members. */
  readonly groups: MemoryGroup[];
  readonly #cpuGroups: ControlGroup[];
  readonly #megabytes: number;
  readonly #cpus: number | undefined;

  constructor(megabytes: number, cpus?: number) {
    this.groups = [];
    this.#cpuGroups = [];
    this.#megabytes = megabytes;
    this.#cpus = cpus;
  }

  async add(): Promise<MemberAddress> {
    const group = memoryGroup(this.#megabytes);
    if (typeof group === "string") throw new Error(group);
    this.groups.push(group);
    const quota = this.#cpus === undefined ? undefined : cpuGroup(this.#cpus);
    if (quota !== undefined) this.#cpuGroups.push(quota);
    return { ...(await new LoopbackNetwork().add()), command: [...group.command, ...(quota?.command ?? [])] };
  }

  close(): void {
    for (const group of [...this.groups.splice(0), ...this.#cpuGroups.splice(0)]) group.remove();
  }
}

/** Why memory cannot be limited here, or false. For a test's `skip`. */
export function containersMissing(): false | string {
  const group = memoryGroup(64);
  if (typeof group === "string") return group;
  group.remove();
  return false;
}
