/**
 * An open file on a simulated disk. A write is visible immediately, and durable once a sync that started after it has
 * completed.
 */
import assert from "node:assert/strict";
import { type File, FileError } from "../../src/base/io/file-system.ts";
import { DiskContent, SECTOR_BYTES } from "./disk-content.ts";
import type { DiskOperations } from "./disk-operations.ts";
import type { SeededRandom } from "./random.ts";

/** Counts the files created so far, whatever their names. */
let inodes = 0;

/**
 * A new file identity. Its width is fixed, so that the size of a file that stores it does not depend on earlier
 * simulations.
 */
export function newIdentity(): string {
  const inode = String(++inodes).padStart(12, "0");
  return `${inode}@${inode}`;
}

export class FileNode {
  readonly kind = "file";
  identity: string = newIdentity();
  content: DiskContent = new DiskContent();
  lockedBy: SimulatedFile | undefined = undefined;
}

/** The disk as its files see it. */
export interface FileDisk {
  readonly operations: DiskOperations;
  readonly random: SeededRandom;
  freeBytes(): number;
  isAt(path: string, node: FileNode): boolean;
  closed(file: SimulatedFile): void;
  /** The write that is actually performed, which a fault may have altered. */
  altered(path: string, write: DiskWrite): DiskWrite;
}

export interface DiskWrite {
  readonly parts: readonly Uint8Array[];
  readonly position: number;
}

export class SimulatedFile implements File {
  path: string;
  readonly #disk: FileDisk;
  readonly #node: FileNode;
  readonly #writable: boolean;
  /** Whether this handle has unsynced plain writes. If so, a durable write syncs the whole file. */
  #hasPlainWrites: boolean;
  /** The number of writes and syncs in progress. */
  #changes: number;
  #closed: boolean;

  constructor(disk: FileDisk, node: FileNode, path: string, writable: boolean) {
    this.path = path;
    this.#disk = disk;
    this.#node = node;
    this.#writable = writable;
    this.#hasPlainWrites = false;
    this.#changes = 0;
    this.#closed = false;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#disk.operations.run("read", this.path, () => {
      this.#check("read", false);
      return () => this.#node.content.read(into, position);
    });
  }

  readSync(into: Uint8Array, position: number): number {
    this.#check("read", false);
    this.#disk.operations.readNow(this.path);
    return this.#node.content.read(into, position);
  }

  writev(bytes: readonly Uint8Array[], position: number): Promise<void> {
    this.#hasPlainWrites = true;
    return this.#write(bytes, position);
  }

  #write(bytes: readonly Uint8Array[], position: number): Promise<void> {
    return this.#change(
      "write",
      () => {
        this.#check("write", true);
        const write = this.#disk.altered(this.path, { parts: bytes, position });
        this.#put(write.parts, write.position);
        return () => undefined;
      },
      () => this.#putPart(bytes, position),
    );
  }

  async writevDurable(bytes: readonly Uint8Array[], position: number): Promise<void> {
    await this.#write(bytes, position);
    await this.#sync(this.#durableRange(bytes, position));
  }

  /** What a write with O_DSYNC makes durable. */
  #durableRange(bytes: readonly Uint8Array[], position: number): [number, number] | [] {
    if (this.#hasPlainWrites) return [];
    return [position, bytes.reduce((length, part) => length + part.length, 0)];
  }

  writevDurableSync(bytes: readonly Uint8Array[], position: number): boolean {
    const { content } = this.#node;
    const write = (): void => {
      this.#check("write", true);
      this.#put(bytes, position);
    };
    if (!this.#disk.operations.runNow("write", this.path, write, () => this.#putPart(bytes, position))) return false;
    const range = this.#durableRange(bytes, position);
    const sync = (): void => content.endSync(content.beginSync(...range));
    return this.#disk.operations.runNow("datasync", this.path, sync, () => content.failSync(content.beginSync()));
  }

  datasync(): Promise<void> {
    this.#hasPlainWrites = false;
    return this.#sync([]);
  }

  #sync(range: [number, number] | []): Promise<void> {
    return this.#change(
      "datasync",
      () => {
        this.#check("datasync", false);
        const point = this.#node.content.beginSync(...range);
        return () => this.#node.content.endSync(point);
      },
      () => this.#node.content.failSync(this.#node.content.beginSync()),
    );
  }

  async #change(kind: "write" | "datasync", begin: () => () => void, failed: () => void): Promise<void> {
    this.#changes++;
    try {
      await this.#disk.operations.run(kind, this.path, begin, failed);
    } finally {
      this.#changes--;
    }
  }

  size(): Promise<number> {
    return this.#disk.operations.run("stat", this.path, () => () => this.#node.content.size);
  }

  isAtPath(): Promise<boolean> {
    return this.#disk.operations.run("stat", this.path, () => {
      this.#check("stat", false);
      return () => this.#disk.isAt(this.path, this.#node);
    });
  }

  truncate(size: number): Promise<void> {
    return this.#disk.operations.run("truncate", this.path, () => {
      this.#check("truncate", true);
      this.#node.content.truncate(size);
      return () => undefined;
    });
  }

  preallocate(size: number): Promise<void> {
    return this.#disk.operations.run("preallocate", this.path, () => {
      this.#check("preallocate", true);
      const { content } = this.#node;
      if (size - content.allocatedBytes > this.#disk.freeBytes())
        throw new FileError("preallocate", this.path, "ENOSPC");
      content.reserve(size);
      return () => undefined;
    });
  }

  lock(): Promise<boolean> {
    return this.#disk.operations.run("stat", this.path, () => {
      this.#check("lock", false);
      this.#node.lockedBy ??= this;
      return () => this.#node.lockedBy === this;
    });
  }

  close(): Promise<void> {
    const release = (): (() => void) => {
      // A pending write could otherwise reach the next file that reuses the descriptor.
      assert.equal(this.#changes, 0, `${this.path} is closed while it is written to`);
      this.#closed = true;
      this.#disk.closed(this);
      if (this.#node.lockedBy === this) this.#node.lockedBy = undefined;
      return () => undefined;
    };
    // As on Linux, a failed close still releases the descriptor.
    return this.#disk.operations.run("close", this.path, release, release);
  }

  #check(operation: string, writes: boolean): void {
    if (this.#closed || (writes && !this.#writable)) throw new FileError(operation, this.path, "EBADF");
  }

  #put(bytes: readonly Uint8Array[], position: number): void {
    let at = position;
    const { content } = this.#node;
    for (const part of bytes) {
      if (content.newBytes(at, part.length) > this.#disk.freeBytes()) {
        this.#putPart([part], at);
        throw new FileError("write", this.path, "ENOSPC");
      }
      content.write(part, at);
      at += part.length;
    }
  }

  /** A failed write has written some of its bytes, if there was free space. */
  #putPart(bytes: readonly Uint8Array[], position: number): void {
    const first = bytes[0];
    if (first === undefined || first.length === 0) return;
    // The partial write ends at a sector boundary.
    const end = position + this.#disk.random.integer(first.length);
    const part = first.subarray(0, Math.max(0, Math.floor(end / SECTOR_BYTES) * SECTOR_BYTES - position));
    if (this.#node.content.newBytes(position, part.length) <= this.#disk.freeBytes())
      this.#node.content.write(part, position);
  }
}
