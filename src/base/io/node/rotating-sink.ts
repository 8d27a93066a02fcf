/**
 * A log file that rotates when it is full: `etcd.log` is renamed to `etcd-2026-01-02T15-04-05.000.log`. Rotated files
 * are removed by count and age, and optionally gzipped. Source of behaviour: lumberjack v2, which etcd uses. We keep
 * its file names, so that its settings mean the same here.
 */
import {
  closeSync,
  createReadStream,
  createWriteStream,
  mkdirSync,
  openSync,
  type Stats,
  statSync,
  writeSync,
} from "node:fs";
import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { LogRotationConfig } from "../logger.ts";
import { codeOf } from "./file-error.ts";
import { trackLogFile } from "./log-reopening.ts";
import { IN_FLIGHT_WAIT_MS, type LogSink, pause } from "./log-sink.ts";
import { mkdirForService, touchForService, touchLike } from "./service-owner.ts";

const MEGABYTE = 1024 * 1024;
const DEFAULT_MEGABYTES = 100;
/** Paths that alias a descriptor, such as /dev/stdout. They look like regular files when redirected to one. */
const DESCRIPTOR_PATH = /^\/(dev\/(std|fd\/)|proc\/)/;
const NEWLINE = 0x0a;
const DAY_MS = 86_400_000;
const PENDING_MAX = 4 << 20;

export class RotatingSink implements LogSink {
  /** Called with lines that were dropped and will never be written. */
  onDropped: ((lines: readonly string[], reason: string) => void) | undefined;
  readonly #path: string;
  readonly #config: LogRotationConfig;
  #bytesMax: number;
  readonly #wallNow: () => number;
  #pending: string[] = [];
  #pendingLength = 0;
  /** The lines taken from `#pending` that have not yet been passed to the OS. */
  #taken: readonly string[] = [];
  #isWriting = false;
  #file: FileHandle | undefined;
  #size = 0;
  /** True if a failed write left a partial line at the end of the file. */
  #isTorn = false;
  #rotatedMs = -Infinity;
  /** The running write loop, which settles when no lines are queued. Undefined while idle. */
  #work: Promise<void> | undefined;
  #cleanup = Promise.resolve();
  /** Requests to reopen the file, which wait for the write in flight. */
  readonly #reopenings: (() => Promise<void>)[] = [];
  #untrack: (() => void) | undefined;

  /** `wallNow` supplies the timestamps in the names of rotated files. */
  constructor(path: string, config: LogRotationConfig, wallNow: () => number) {
    this.#path = path;
    this.#config = config;
    this.#bytesMax = (config.maxSizeMegabytes || DEFAULT_MEGABYTES) * MEGABYTE;
    this.#wallNow = wallNow;
  }

  /** Opens the file immediately, to detect errors early. Without this call, the first write opens it. */
  open(): Promise<void> {
    const opened = this.#openExisting(0);
    this.#work = opened.catch(() => undefined).then(() => this.#drain());
    return opened;
  }

  write(line: string): void {
    if (this.#pendingLength > PENDING_MAX) {
      this.onDropped?.([line], "the disk is too slow");
      return;
    }
    this.#pending.push(line);
    this.#pendingLength += line.length;
    this.#work ??= this.#drain();
  }

  isWriting(): boolean {
    return this.#isWriting;
  }

  flushSync(): void {
    if (this.#isWriting) pause(IN_FLIGHT_WAIT_MS);
    const text = [...this.#taken, ...this.#pending].join("");
    this.#taken = [];
    this.#pending = [];
    this.#pendingLength = 0;
    if (text === "") return;
    try {
      mkdirForService(dirname(this.#path), 0o755);
      mkdirSync(dirname(this.#path), { recursive: true, mode: 0o755 });
      touchForService(this.#path, 0o600);
      const descriptor = openSync(this.#path, "a", 0o600);
      writeSync(descriptor, text);
      closeSync(descriptor);
    } catch (error) {
      // Ignore system errors: the process is exiting, its exit status must not change, and there is nowhere to report
      // them.
      if (codeOf(error) === "") throw error;
    }
  }

  async close(): Promise<void> {
    while (this.#work !== undefined) await this.#work;
    this.#untrack?.();
    this.#untrack = undefined;
    await this.#cleanup;
    await this.#file?.close();
    this.#file = undefined;
  }

  /**
   * Writes until nothing is pending. A failed write drops its lines, and the file stays open: a server must not stop
   * because of its log.
   */
  async #drain(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#pending.length + this.#reopenings.length > 0) {
      if (this.#reopenings.length > 0) await this.#reopenings.shift()!();
      this.#taken = this.#pending;
      this.#pending = [];
      this.#pendingLength = 0;
      try {
        await this.#writeTaken();
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        this.onDropped?.(this.#taken, error.message);
      }
    }
    this.#work = undefined;
  }

  #reopen(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#reopenings.push(() => this.#switchFile().then(resolve, reject));
      this.#work ??= this.#drain();
    });
  }

  /** Reopens the log file by its path. Keeps the old file if the path cannot be opened. */
  async #switchFile(): Promise<void> {
    const old = this.#file;
    // Never reopen a pipe or a device: they are not rotated, and opening one may block.
    if (old === undefined || !(await old.stat()).isFile()) return;
    touchForService(this.#path, 0o600);
    this.#file = await open(this.#path, "a", 0o600);
    await old.close();
    this.#size = (await this.#file.stat()).size;
    if (this.#size === 0) this.#isTorn = false;
  }

  /**
   * Writes the lines in `#taken`. If this throws, `#taken` holds the unwritten lines. `flushSync` may empty `#taken`
   * during any await.
   */
  async #writeTaken(): Promise<void> {
    while (this.#taken.length > 0) {
      const firstBytes = Buffer.byteLength(this.#taken[0]!);
      if (firstBytes > this.#bytesMax) {
        this.onDropped?.(this.#taken.slice(0, 1), "a line is larger than a file may be");
        this.#taken = this.#taken.slice(1);
      } else if (this.#file === undefined) await this.#openExisting(firstBytes);
      else if (this.#size + firstBytes > this.#bytesMax) await this.#rotate();
      else await this.#writeBatch(this.#file);
    }
  }

  /** Writes as many lines as the file has space for. */
  async #writeBatch(file: FileHandle): Promise<void> {
    const lines = this.#taken;
    const start = this.#isTorn ? "\n" : "";
    const freeBytes = this.#bytesMax - this.#size;
    let bytes = Buffer.from(start + lines.join(""));
    const count = bytes.length <= freeBytes ? lines.length : linesWithin(lines, freeBytes);
    if (count < lines.length) bytes = Buffer.from(start + lines.slice(0, count).join(""));
    this.#taken = lines.slice(count);
    this.#isWriting = true;
    let written = 0;
    try {
      while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
    } catch (error) {
      this.#taken = lines.slice(linesWithin(lines, written - start.length));
      throw error;
    } finally {
      this.#isWriting = false;
      this.#size += written;
      if (written > 0) this.#isTorn = written < bytes.length && bytes[written - 1] !== NEWLINE;
    }
  }

  async #openExisting(bytes: number): Promise<void> {
    this.#untrack ??= trackLogFile(() => this.#reopen());
    this.#startCleanup();
    const found = await statOr(this.#path);
    if (found === undefined) return this.#openNew();
    // A pipe, device or directory must never be renamed.
    if (!found.isFile() || DESCRIPTOR_PATH.test(this.#path)) this.#bytesMax = Infinity;
    if (found.size + bytes >= this.#bytesMax) return this.#rotate();
    this.#file = await open(this.#path, "a", 0o644);
    this.#size = found.size;
  }

  async #rotate(): Promise<void> {
    const full = this.#file;
    this.#file = undefined;
    await full?.close();
    await this.#openNew();
    this.#startCleanup();
  }

  async #openNew(): Promise<void> {
    mkdirForService(dirname(this.#path), 0o755);
    await mkdir(dirname(this.#path), { recursive: true, mode: 0o755 });
    const found = await statOr(this.#path);
    if (found === undefined) touchForService(this.#path, 0o600);
    else {
      const backup = this.#backupPath();
      await rename(this.#path, backup);
      touchLike(this.#path, basename(backup));
    }
    // Append instead of truncating: `flushSync` may have created the file in the meantime.
    this.#file = await open(this.#path, "a", found === undefined ? 0o600 : found.mode & 0o777);
    this.#size = 0;
  }

  #backupPath(): string {
    const extension = extname(this.#path);
    const name = basename(this.#path, extension);
    // Two rotations within a millisecond must not share a name.
    this.#rotatedMs = Math.max(Math.floor(this.#wallNow()), this.#rotatedMs + 1);
    const now = new Date(this.#rotatedMs);
    const local = this.#config.localTime ? new Date(now.getTime() - now.getTimezoneOffset() * 60_000) : now;
    const stamp = local.toISOString().slice(0, 23).replaceAll(":", "-");
    return join(dirname(this.#path), `${name}-${stamp}${extension}`);
  }

  #startCleanup(): void {
    // A failed cleanup is retried at the next rotation.
    this.#cleanup = this.#cleanup.then(() => this.#cleanUpRotated()).catch(() => undefined);
  }

  /** Removes rotated files beyond the count and age limits, and compresses the rest if configured. */
  async #cleanUpRotated(): Promise<void> {
    const { maxBackups, maxAgeDays, compress } = this.#config;
    if (maxBackups === 0 && maxAgeDays === 0 && !compress) return;
    const folder = dirname(this.#path);
    const extension = extname(this.#path);
    const prefix = `${basename(this.#path, extension)}-`;
    const names = await readdir(folder).catch(() => [] as string[]);
    let kept = names
      .map((name) => ({ name, stamp: stampOf(name, prefix, extension) }))
      .filter((file) => file.stamp !== undefined)
      .sort((a, b) => (a.stamp! > b.stamp! ? -1 : 1));
    const remove: string[] = [];
    if (maxBackups > 0) {
      const newest = [...new Set(kept.map((file) => file.stamp!))].slice(0, maxBackups);
      remove.push(...kept.filter((file) => !newest.includes(file.stamp!)).map((file) => file.name));
      kept = kept.filter((file) => newest.includes(file.stamp!));
    }
    if (maxAgeDays > 0) {
      const cutoff = this.#wallNow() - maxAgeDays * DAY_MS;
      remove.push(...kept.filter((file) => file.stamp! < cutoff).map((file) => file.name));
      kept = kept.filter((file) => file.stamp! >= cutoff);
    }
    for (const name of remove) await rm(join(folder, name), { force: true });
    if (!compress) return;
    for (const { name } of kept) {
      if (name.endsWith(".gz")) continue;
      const path = join(folder, name);
      touchLike(`${path}.gz`, name);
      await pipeline(
        createReadStream(path),
        createGzip(),
        createWriteStream(`${path}.gz`, { mode: statSync(path).mode }),
      );
      await rm(path, { force: true });
    }
  }
}

/** Returns how many leading lines fit into `bytes`. */
function linesWithin(lines: readonly string[], bytes: number): number {
  let total = 0;
  for (const [count, line] of lines.entries()) {
    total += Buffer.byteLength(line);
    if (total > bytes) return count;
  }
  return lines.length;
}

/** Parses the timestamp in a rotated file's name as UTC, in milliseconds. Returns undefined for other names. */
function stampOf(name: string, prefix: string, extension: string): number | undefined {
  if (!name.startsWith(prefix)) return undefined;
  const bare = name.endsWith(`${extension}.gz`) ? name.slice(0, -3) : name;
  if (!bare.endsWith(extension)) return undefined;
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(
    bare.slice(prefix.length, bare.length - extension.length),
  );
  if (match === null) return undefined;
  const time = Date.parse(`${match[1]}T${match[2]}:${match[3]}:${match[4]}Z`);
  return Number.isNaN(time) ? undefined : time;
}

async function statOr(path: string): Promise<Stats | undefined> {
  try {
    return await stat(path);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}
