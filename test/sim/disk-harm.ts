/** Disk faults of a member: I/O errors, a full disk and slowness, for the whole disk or for one kind of file. */
import type { DiskOperation } from "./disk-operations.ts";
import type { HarmTools } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";

/** Path fragments of the database, the WAL, Raft snapshots, and received databases. */
const KINDS_OF_FILES = ["snap/db", "/wal/", ".snap.tmp", "snap/tmp"];

const TAKES_ROOM: readonly DiskOperation[] = ["write", "preallocate"];

export class DiskHarm {
  readonly #tools: HarmTools;

  constructor(tools: HarmTools) {
    this.#tools = tools;
  }

  fail(node: SimulatedNode): void {
    const { cluster, random, later, crash } = this.#tools;
    cluster.blameDisk(node);
    const path = random.chance(0.5) ? "/wal/" : "/snap/";
    const operations = random.chance(0.5) ? (["write"] as const) : (["datasync"] as const);
    node.disk.inject({ operations, path, skip: random.integer(6), code: "EIO" });
    // An operator clears the fault later, and restarts the member if it has exited.
    later(4000, () => {
      node.disk.clearFaults();
      if (node.end !== undefined) crash(node);
    });
  }

  fill(node: SimulatedNode): void {
    const { cluster, random, later } = this.#tools;
    cluster.blameDisk(node);
    node.disk.capacityBytes = node.disk.usedBytes + random.integer(60_000);
    later(8000, () => this.freeDiskSpace(node));
  }

  /** Fails writes to one kind of file with ENOSPC, as if only small files fit or the others were on another volume. */
  fillFor(node: SimulatedNode): void {
    const { cluster, random, later } = this.#tools;
    cluster.blameDisk(node);
    const path = KINDS_OF_FILES[random.integer(KINDS_OF_FILES.length)]!;
    node.disk.inject({ operations: TAKES_ROOM, path, skip: random.integer(3), times: 1e9, code: "ENOSPC" });
    later(6000, () => this.freeDiskSpace(node));
  }

  moveAway(node: SimulatedNode): void {
    const { cluster, later } = this.#tools;
    cluster.blameDisk(node);
    node.disk.isMovedAway = true;
    later(8000, () => this.freeDiskSpace(node));
  }

  freeDiskSpace(node: SimulatedNode): void {
    node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    node.disk.clearFaults();
    const { isActive, crash } = this.#tools;
    if (isActive() && node.end !== undefined && node.process.alive) crash(node);
  }

  stall(node: SimulatedNode): void {
    const { random } = this.#tools;
    for (let i = 0; i < 3; i++)
      node.disk.inject({
        operations: ["write", "datasync"],
        skip: random.integer(10),
        stallMs: random.integer(3000),
      });
  }

  /** Slows down installing and opening the next databases. */
  openSlowly(node: SimulatedNode): void {
    const { random } = this.#tools;
    for (const operations of [["open", "rename", "syncDirectory"], ["read"]] as const)
      node.disk.inject({ operations, path: "/snap", times: 1 + random.integer(4), stallMs: random.integer(4000) });
  }
}
