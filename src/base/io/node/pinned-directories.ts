/**
 * Ties paths to the directories that they led to at one moment, even if others take their place (ADR 0047).
 *
 * Node has no openat(2). On Linux, `/proc/self/fd/N/name` is the equivalent, so an operation reaches the open directory
 * wherever that is now. Elsewhere an operation fails if the directory is not at its path just before.
 */
import * as fs from "node:fs";
import { resolve, sep } from "node:path";
import { FileError } from "../file-system.ts";
import { codeOf } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

interface Pin {
  /** The absolute path, with a final separator. */
  readonly prefix: string;
  readonly fd: number;
  /** The path that leads to the descriptor. Undefined if the system has none. */
  readonly alias: string | undefined;
  /** The owner, and each running operation. A descriptor that is closed too early could be reused for another file. */
  users: number;
}

export class PinnedDirectories {
  readonly #descriptorFolder: string;
  /** Longest prefix first. */
  #pins: readonly Pin[] = [];

  constructor(descriptorFolder: string = "/proc/self/fd") {
    this.#descriptorFolder = descriptorFolder;
  }

  /** See `FileSystem.pin`. */
  pin(paths: readonly string[]): () => void {
    const added = paths.flatMap((path) => this.#open(path) ?? []);
    this.#pins = [...added, ...this.#pins].sort((a, b) => b.prefix.length - a.prefix.length);
    return () => {
      this.#pins = this.#pins.filter((pin) => !added.includes(pin));
      for (const pin of added.splice(0)) release(pin);
    };
  }

  /** Calls `use` with the path to give to the system. Rejects with FileError if a pinned directory is out of reach. */
  via<T>(operation: string, path: string, use: (target: string) => Promise<T>): Promise<T> {
    const absolute = this.#pins.length === 0 ? path : resolve(path);
    const pin = this.#pins.find(({ prefix }) => (absolute + sep).startsWith(prefix));
    if (pin === undefined) return use(path);
    if (pin.alias === undefined)
      return leadsTo(pin.prefix, pin.fd) ? use(path) : Promise.reject(new FileError(operation, path, "ENOENT"));
    pin.users++;
    return use(`${pin.alias}/${absolute.slice(pin.prefix.length) || "."}`).finally(() => release(pin));
  }

  #open(path: string): Pin | undefined {
    const prefix = resolve(path) + sep;
    const fd = unlessRefused(() => fs.openSync(systemPath(path), fs.constants.O_RDONLY | fs.constants.O_DIRECTORY));
    if (fd === undefined) return undefined;
    const alias = `${this.#descriptorFolder}/${fd}`;
    const pin = { prefix, fd, alias: leadsTo(`${alias}/.`, fd) ? alias : undefined, users: 1 };
    // Some file systems cannot show that a path leads to an open directory.
    if (leadsTo(prefix, fd)) return pin;
    release(pin);
    return undefined;
  }
}

function release(pin: Pin): void {
  if (--pin.users === 0) unlessRefused(() => fs.closeSync(pin.fd));
}

function leadsTo(path: string, fd: number): boolean {
  const isSame = (): boolean => {
    const [named, own] = [fs.statSync(systemPath(path), { bigint: true }), fs.fstatSync(fd, { bigint: true })];
    return named.dev === own.dev && named.ino === own.ino;
  };
  return unlessRefused(isSame) === true;
}

function unlessRefused<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (codeOf(error) === "") throw error;
    return undefined;
  }
}
