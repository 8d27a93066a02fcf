/**
 * The test that `backup check` runs. It tries each store operation that backups and restores need, on test objects in a
 * folder that archive readers ignore.
 */
import { randomBytes } from "node:crypto";
import { EMPTY_BYTES, equalBytes } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** The steps in order, each with the S3 permission that it needs. */
export const STEPS = {
  list: "s3:ListBucket",
  delete: "s3:DeleteObject",
  write: "s3:PutObject",
  read: "s3:GetObject",
  "list new objects": "s3:ListBucket",
  "upload in parts": "s3:PutObject",
  "abort an upload": "s3:AbortMultipartUpload",
  "clean up": "s3:DeleteObject",
} as const;
export type Step = keyof typeof STEPS;

/** Checks that run before a step. If one rejects because of a store setting, the step fails without being tried. */
export type Preconditions = Partial<Record<Step, () => Promise<void>>>;

/** The minimum part size of an S3 multipart upload. */
const PART_BYTES = 5 << 20;
/** The test objects. They are written out of key order, to detect a store that lists by creation time. */
const NAMES = ["b/2.probe", "c/1.probe", "a/1.probe", "b/1.probe"];

function expect(condition: boolean, problem: string): void {
  if (!condition) throw new ToolError(problem);
}

export class RoundTrip {
  /** The steps that were tried. The value is the error, or undefined if the step succeeded. */
  readonly results: Map<Step, Error | undefined> = new Map();
  readonly leftovers: string[] = [];
  readonly #store: ObjectStore;
  readonly #folder: string;
  readonly #signal: AbortSignal | undefined;
  readonly #bytes: Uint8Array = randomBytes(PART_BYTES + 1000);
  /** The keys to clean up. Includes failed writes, which may have taken effect anyway. */
  readonly #keys = new Set<string>();
  #preconditions: Preconditions = {};

  /** Once `signal` is aborted, all steps except the cleanup are skipped. */
  constructor(store: ObjectStore, folder: string, signal?: AbortSignal) {
    this.#store = store;
    this.#folder = folder;
    this.#signal = signal;
  }

  /**
   * Runs the steps. If the first listing fails and `isFatal` says that every step would fail the same way, the rest are
   * skipped.
   */
  async run(isFatal: (error: Error) => boolean, preconditions: Preconditions = {}): Promise<void> {
    this.#preconditions = preconditions;
    const canList = await this.#step("list", () => this.#store.folders(this.#folder));
    if (!canList && (this.#signal?.aborted || isFatal(this.results.get("list")!))) return;
    // Test deletion first, so that nothing is written that cannot be removed.
    if (!(await this.#step("delete", () => this.#store.remove(`${this.#folder}absent.probe`)))) return;
    if (await this.#step("write", () => this.#write())) {
      const canRead = await this.#step("read", () => this.#read());
      if (canList) await this.#step("list new objects", () => this.#list());
      if (await this.#step("upload in parts", () => this.#upload(canRead)))
        await this.#step("abort an upload", () => this.#abort());
    }
    await this.#step("clean up", () => this.#cleanUp(canList));
  }

  async #step(step: Step, attempt: () => Promise<unknown>): Promise<boolean> {
    if (this.#signal?.aborted && step !== "clean up") return false;
    try {
      await this.#preconditions[step]?.();
      await attempt();
      this.results.set(step, undefined);
      return true;
    } catch (error) {
      this.results.set(step, error as Error);
      return false;
    }
  }

  #newKey(name: string): string {
    this.#keys.add(this.#folder + name);
    return this.#folder + name;
  }

  async #write(): Promise<void> {
    for (const name of NAMES) await this.#store.put(this.#newKey(name), this.#bytes.subarray(0, 1000));
    // Test an empty object too, because the removal of old backups writes empty marker objects.
    await this.#store.put(this.#newKey("empty.probe"), EMPTY_BYTES);
  }

  async #read(): Promise<void> {
    const key = this.#folder + NAMES[0];
    expect(await this.#matches(key, 0, 1000), "the store returns other bytes than were written");
    expect(await this.#matches(key, 100, 50), "the store returns the wrong bytes for a Range request");
  }

  async #matches(key: string, offset: number, length: number): Promise<boolean> {
    return equalBytes(await this.#store.read(key, offset, length), this.#bytes.subarray(offset, offset + length));
  }

  async #listed(after?: string): Promise<string> {
    const found: string[] = [];
    for await (const { key, bytes } of this.#store.list(this.#folder, after && this.#folder + after))
      found.push(`${key.slice(this.#folder.length)} ${bytes}`);
    return found.join();
  }

  async #list(): Promise<void> {
    const all = [...NAMES.toSorted().map((name) => `${name} 1000`), "empty.probe 0"];
    expect((await this.#listed()) === all.join(), "a listing does not show all new objects with their sizes");
    for (const after of ["b/1.probe", "b/2"])
      expect((await this.#listed(after)) === all.slice(2).join(), "a listing with start-after leaves objects out");
    expect(
      (await this.#store.folders(this.#folder)).join() === "a,b,c",
      "a listing with a delimiter leaves folders out",
    );
  }

  async #upload(canRead: boolean): Promise<void> {
    const key = this.#newKey("parts.probe");
    const upload = await this.#store.upload(key);
    try {
      await upload.addPart(this.#bytes.subarray(0, PART_BYTES));
      await upload.addPart(this.#bytes.subarray(PART_BYTES));
      await upload.complete();
    } catch (error) {
      await upload.abort().catch(() => this.leftovers.push(`the incomplete upload of ${key}`));
      throw error;
    }
    if (canRead) expect(await this.#matches(key, 0, this.#bytes.length), "the store joins the parts wrongly");
  }

  async #abort(): Promise<void> {
    const key = this.#newKey("aborted.probe");
    const upload = await this.#store.upload(key);
    try {
      await upload.addPart(this.#bytes.subarray(0, 1000)).finally(() => upload.abort());
    } catch (error) {
      // The upload could not be aborted. Complete it instead, so that the cleanup can delete the object.
      await upload.complete().catch(() => this.leftovers.push(`the incomplete upload of ${key}`));
      throw error;
    }
  }

  async #cleanUp(canList: boolean): Promise<void> {
    let failure: unknown;
    for (const key of this.#keys)
      await this.#store.remove(key).catch((error: unknown) => {
        failure ??= error;
      });
    if (canList)
      await this.#store
        .removeEmptyFolder?.(this.#folder)
        .catch(() => this.leftovers.push(`the folder ${this.#folder}`));
    if (failure === undefined && (!canList || (await this.#listed()) === "")) return;
    this.leftovers.push(`the objects in ${this.#folder}`);
    throw failure ?? new ToolError("deleted objects are still listed");
  }
}
