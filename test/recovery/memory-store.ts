/** An object store in memory, whose operations a test can delay or fail. */

import { concatBytes } from "../../src/base/bytes.ts";
import { ToolError } from "../../src/base/errors/tool-error.ts";
import type { ObjectStore, StoredObject, Upload } from "../../src/recovery/backup/store/object-store.ts";

/** Runs before each operation. `written` comes after a put has taken effect. */
export type Gate = (operation: "read" | "write" | "written" | "remove", key: string) => Promise<void>;

export class MemoryStore implements ObjectStore {
  readonly objects: Map<string, Uint8Array>;
  readonly #gate: Gate;

  constructor(objects: Map<string, Uint8Array> = new Map(), gate: Gate = () => Promise.resolve()) {
    this.objects = objects;
    this.#gate = gate;
  }

  async folders(folder: string): Promise<string[]> {
    await this.#gate("read", folder);
    const paths = this.#keys(folder, "").map((key) => key.slice(folder.length).split("/"));
    return [...new Set(paths.filter((path) => path.length > 1).map((path) => path[0]!))];
  }

  async *list(folder: string, after = ""): AsyncGenerator<StoredObject> {
    await this.#gate("read", folder);
    yield* this.#keys(folder, after).map((key) => ({ key, bytes: this.objects.get(key)!.length }));
  }

  #keys(folder: string, after: string): string[] {
    return [...this.objects.keys()].filter((key) => key > after && key.startsWith(folder)).sort();
  }

  async read(key: string, offset: number, length: number): Promise<Uint8Array> {
    await this.#gate("read", key);
    const bytes = this.objects.get(key);
    if (bytes === undefined) throw new ToolError(`${key}: no such object`);
    return bytes.slice(offset, offset + length);
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#gate("write", key);
    this.objects.set(key, bytes);
    await this.#gate("written", key);
  }

  async upload(key: string): Promise<Upload> {
    await this.#gate("write", key);
    const parts: Uint8Array[] = [];
    return {
      addPart: (bytes) => this.#gate("write", key).then(() => void parts.push(bytes)),
      complete: () => this.put(key, concatBytes(parts)),
      abort: () => this.#gate("remove", key),
    };
  }

  async remove(key: string): Promise<void> {
    await this.#gate("remove", key);
    this.objects.delete(key);
  }

  close(): void {}
}
