/**
 * An in-memory disk, driven by a seed and virtual time. It keeps synced data, loses unsynced data at random, and can
 * fill up, fail, stall and flip bits.
 *
 * - A write is visible immediately, and durable once a sync that started after it has completed. writevDurable syncs
 *   its own data and all earlier writes through the same open file.
 * - Directory changes (create, rename, remove) are durable after syncDirectory of their folder. A power loss keeps a
 *   prefix of the unsynced changes, in order, as a journalling file system does.
 * - After {@link SimulatedDisk.crash}, this disk's operations never settle, as if the process had died. The returned
 *   disk is the one that the next process sees.
 * - Sector writes are atomic, which etcd's WAL relies on, unless `tornSectors` is set.
 */
import type { Clock } from "../../src/base/io/clock.ts";
import { type File, FileError, type FileStat, type FileSystem, type OpenMode } from "../../src/base/io/file-system.ts";
import { type DiskWrite, type FileDisk, FileNode, newIdentity, SimulatedFile } from "./disk-file.ts";
import { type DiskFault, DiskOperations } from "./disk-operations.ts";
import type { SeededRandom } from "./random.ts";

export interface SimulatedDiskOptions {
  /** A process's own clock holds completions back while the process is stopped. */
  readonly clock: Pick<Clock, "setTimer">;
  readonly random: SeededRandom;
  /** Default: no limit. */
  readonly capacityBytes?: number;
  /** The maximum latency of an operation; each takes from 0 to this. Default 1 ms. */
  readonly latencyMs?: number;
  /** Whether a power loss may leave a sector partially written. */
  readonly tornSectors?: boolean;
}

class FolderNode {
  readonly kind = "folder";
  identity: string = newIdentity();
  readonly entries: Map<string, Node> = new Map();
  /** The entries that would survive a power loss. */
  readonly durable: Map<string, Node> = new Map();
}

type Node = FileNode | FolderNode;

/** A directory change that is not durable yet: entries to set or, with undefined, to remove. */
interface NameChange {
  readonly edits: readonly { readonly folder: FolderNode; readonly name: string; readonly node: Node | undefined }[];
}

export class SimulatedDisk implements FileSystem {
  /** Simulates a moved data directory: open files still work, but no path resolves. A crash resets this. */
  isMovedAway: boolean;
  /** Makes the disk lie: it reports success, and writes what this returns. Until the next crash. */
  alterWrite: ((path: string, write: DiskWrite) => DiskWrite) | undefined;
  /** What `stat` reports for a file's identity. Some file systems lack creation times, or renumber their inodes. */
  reportIdentity: (identity: string) => string = (identity) => identity;
  readonly #options: SimulatedDiskOptions;
  readonly #random: SeededRandom;
  #root: FolderNode;
  #changes: NameChange[];
  #capacityBytes: number;
  readonly #openFiles: Map<File, FileNode>;
  readonly #operations: DiskOperations;
  readonly #forFiles: FileDisk;

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
    this.#random = options.random;
    this.#root = new FolderNode();
    this.#changes = [];
    this.isMovedAway = false;
    this.#capacityBytes = options.capacityBytes ?? Number.MAX_SAFE_INTEGER;
    this.#openFiles = new Map();
    this.#operations = new DiskOperations(options.clock, options.random, options.latencyMs ?? 1);
    this.#forFiles = {
      operations: this.#operations,
      random: options.random,
      freeBytes: () => this.freeBytes(),
      isAt: (path, node) => this.#node(path) === node,
      altered: (path, write) => this.alterWrite?.(path, write) ?? write,
      closed: (file) => this.#openFiles.delete(file),
    };
  }

  /** The number of operations that have begun, for choosing a crash point. */
  get operations(): number {
    return this.#operations.count;
  }

  /**
   * The paths with which the open files were opened, once per handle. `named` omits files that were removed or replaced
   * since.
   */
  openPaths(which: "all" | "named"): string[] {
    const found: string[] = [];
    for (const [{ path }, node] of this.#openFiles) if (which === "all" || isBelow(this.#root, node)) found.push(path);
    return found;
  }

  /** Crashes the disk just before this operation (counted from 1), and calls `callback`. */
  dieAt(operation: number, callback: () => void): void {
    this.#operations.dieAt(operation, callback);
  }

  get capacityBytes(): number {
    return this.#capacityBytes;
  }

  set capacityBytes(bytes: number) {
    this.#capacityBytes = bytes;
  }

  get usedBytes(): number {
    return usedBelow(this.#root);
  }

  inject(fault: DiskFault): void {
    this.#operations.inject(fault);
  }

  /** See {@link DiskOperations.isFailing}. */
  get isFailing(): boolean {
    return this.#operations.isFailing;
  }

  clearFaults(): void {
    this.#operations.clearFaults();
    this.isMovedAway = false;
  }

  /** Inverts one bit of a file at rest. */
  flipBit(path: string, position: number, bit: number): void {
    this.#file("flip", path).content.flipBit(position, bit);
  }

  /** Synchronously returns the written bytes of a file, for a test's checks. */
  contents(path: string): Uint8Array {
    const { content } = this.#file("read", path);
    const bytes = new Uint8Array(content.size);
    content.read(bytes, 0);
    return bytes;
  }

  /**
   * Crashes this disk, and returns the disk that the next process finds. Without power loss (kill -9) all writes are
   * kept, and those that were not durable can still be lost in the next crash.
   */
  crash(options: { readonly powerLoss?: boolean; readonly clock?: Pick<Clock, "setTimer"> } = {}): SimulatedDisk {
    const powerLoss = options.powerLoss ?? true;
    this.#operations.die();
    const after = new SimulatedDisk({ ...this.#options, clock: options.clock ?? this.#options.clock });
    after.#capacityBytes = this.#capacityBytes;
    after.reportIdentity = this.reportIdentity;
    if (powerLoss) {
      const kept = this.#changes.length === 0 ? 0 : this.#random.integer(this.#changes.length + 1);
      for (const change of this.#changes.slice(0, kept)) makeDurable(change);
    }
    const contents = { powerLoss, tornSectors: this.#options.tornSectors ?? false };
    const copies = new Map<Node, Node>();
    const copyNames = (from: Map<string, Node>, to: Map<string, Node>): void => {
      for (const [name, entry] of from) to.set(name, copy(entry));
    };
    const copy = (node: Node): Node => {
      const known = copies.get(node);
      if (known !== undefined) return known;
      if (node.kind === "file") {
        const file = new FileNode();
        file.identity = node.identity;
        file.content = node.content.afterCrash(this.#random, contents);
        copies.set(node, file);
        return file;
      }
      const folder = new FolderNode();
      folder.identity = node.identity;
      copies.set(node, folder);
      copyNames(powerLoss ? node.durable : node.entries, folder.entries);
      copyNames(node.durable, folder.durable);
      return folder;
    };
    after.#root = copy(this.#root) as FolderNode;
    if (!powerLoss)
      after.#changes = this.#changes.map(({ edits }) => ({
        edits: edits.map(({ folder, name, node }) => ({
          folder: copy(folder) as FolderNode,
          name,
          node: node && copy(node),
        })),
      }));
    return after;
  }

  open(path: string, mode: OpenMode): Promise<File> {
    return this.#operations.run("open", path, () => {
      const { folder, name } = this.#place("open", path);
      let node = folder.entries.get(name);
      if (node?.kind === "folder") throw new FileError("open", path, "EISDIR");
      if (node === undefined) {
        if (mode === "read") throw new FileError("open", path, "ENOENT");
        node = new FileNode();
        this.#change([{ folder, name, node }]);
      } else if (mode === "create") throw new FileError("open", path, "EEXIST");
      else if (mode === "truncate") node.content.truncate(0);
      const file = node;
      return () => {
        const opened = new SimulatedFile(this.#forFiles, file, path, mode !== "read");
        this.#openFiles.set(opened, file);
        return opened;
      };
    });
  }

  list(path: string): Promise<string[]> {
    return this.#operations.run("list", path, () => () => [...this.#folder("list", path).entries.keys()].sort());
  }

  availableBytes(): Promise<number> {
    return Promise.resolve(this.freeBytes());
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#operations.run("stat", path, () => () => {
      const node = this.#node(path);
      if (node === undefined) return undefined;
      const isDirectory = node.kind === "folder";
      return {
        size: isDirectory ? 4096 : node.content.size,
        isDirectory,
        identity: this.reportIdentity(node.identity),
      };
    });
  }

  makeDirectory(path: string): Promise<void> {
    return this.#operations.run("makeDirectory", path, () => {
      let folder = this.#root;
      for (const name of parts(path)) {
        let node = folder.entries.get(name);
        if (node === undefined) {
          node = new FolderNode();
          this.#change([{ folder, name, node }]);
        }
        if (node.kind === "file") throw new FileError("makeDirectory", path, "ENOTDIR");
        folder = node;
      }
      return () => undefined;
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#operations.run("rename", from, () => {
      const source = this.#place("rename", from);
      const target = this.#place("rename", to);
      const node = source.folder.entries.get(source.name);
      if (node === undefined) throw new FileError("rename", from, "ENOENT");
      const old = target.folder.entries.get(target.name);
      if (old?.kind === "folder" && old.entries.size > 0) throw new FileError("rename", to, "ENOTEMPTY");
      this.#change([
        { ...source, node: undefined },
        { ...target, node },
      ]);
      return () => undefined;
    });
  }

  remove(path: string): Promise<void> {
    return this.#operations.run("remove", path, () => {
      const node = this.#node(path);
      if (node?.kind === "folder") throw new FileError("remove", path, "EISDIR");
      if (node !== undefined) this.#change([{ ...this.#place("remove", path), node: undefined }]);
      return () => undefined;
    });
  }

  syncDirectory(path: string): Promise<void> {
    return this.#operations.run("syncDirectory", path, () => {
      const folder = this.#folder("syncDirectory", path);
      // Copied, because another folder's sync may complete meanwhile and remove its changes from the list.
      const begun = new Set(this.#changes);
      return () => {
        this.#changes = this.#changes.filter((change) => {
          if (!begun.has(change) || !change.edits.some((edit) => edit.folder === folder)) return true;
          makeDurable(change);
          return false;
        });
      };
    });
  }

  freeBytes(): number {
    // Counting walks all files, so it is skipped if the capacity is unlimited.
    if (this.#capacityBytes === Number.MAX_SAFE_INTEGER) return this.#capacityBytes;
    return Math.max(0, this.#capacityBytes - this.usedBytes);
  }

  #change(edits: NameChange["edits"]): void {
    for (const { folder, name, node } of edits) {
      if (node === undefined) folder.entries.delete(name);
      else folder.entries.set(name, node);
    }
    this.#changes.push({ edits });
  }

  #node(path: string): Node | undefined {
    let node: Node | undefined = this.isMovedAway ? undefined : this.#root;
    for (const name of parts(path)) {
      if (node?.kind !== "folder") return undefined;
      node = node.entries.get(name);
    }
    return node;
  }

  #folder(operation: string, path: string): FolderNode {
    const node = this.#node(path);
    if (node === undefined) throw new FileError(operation, path, "ENOENT");
    if (node.kind !== "folder") throw new FileError(operation, path, "ENOTDIR");
    return node;
  }

  #file(operation: string, path: string): FileNode {
    const node = this.#node(path);
    if (node === undefined) throw new FileError(operation, path, "ENOENT");
    if (node.kind !== "file") throw new FileError(operation, path, "EISDIR");
    return node;
  }

  #place(operation: string, path: string): { folder: FolderNode; name: string } {
    const names = parts(path);
    const name = names.pop() ?? "";
    return { folder: this.#folder(operation, names.join("/")), name };
  }
}

function makeDurable(change: NameChange): void {
  for (const { folder, name, node } of change.edits) {
    if (node === undefined) folder.durable.delete(name);
    else folder.durable.set(name, node);
  }
}

function isBelow(folder: FolderNode, file: FileNode): boolean {
  return [...folder.entries.values()].some((node) => node === file || (node.kind === "folder" && isBelow(node, file)));
}

function usedBelow(folder: FolderNode): number {
  let bytes = 0;
  for (const node of folder.entries.values())
    bytes += node.kind === "file" ? node.content.allocatedBytes : usedBelow(node);
  return bytes;
}

function parts(path: string): string[] {
  return path.split("/").filter((part) => part !== "" && part !== ".");
}
