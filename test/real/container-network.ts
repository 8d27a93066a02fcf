/** Members on ports of 127.0.0.1, each with a limit on its memory, as in a container. */
import { type MemoryGroup, memoryGroup } from "../support/memory-group.ts";
import { LoopbackNetwork, type MemberAddress, type MemberNetwork } from "./member-network.ts";

export class ContainerNetwork implements MemberNetwork {
  /** In the order of the members. */
  readonly groups: MemoryGroup[];
  readonly #megabytes: number;

  constructor(megabytes: number) {
    this.groups = [];
    this.#megabytes = megabytes;
  }

  async add(): Promise<MemberAddress> {
    const group = memoryGroup(this.#megabytes);
    if (typeof group === "string") throw new Error(group);
    this.groups.push(group);
    return { ...(await new LoopbackNetwork().add()), command: group.command };
  }

  close(): void {
    for (const group of this.groups.splice(0)) group.remove();
  }
}

/** Why memory cannot be limited here, or false. For a test's `skip`. */
export function containersMissing(): false | string {
  const group = memoryGroup(64);
  if (typeof group === "string") return group;
  group.remove();
  return false;
}
