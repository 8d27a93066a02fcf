/**
 * Finds out how much of a history is encrypted. A process never changes its recipients, so one object of each tells.
 */
import { prefetched } from "../store/object-store.ts";
import { type Archive, orObjectError, type StoredSegment } from "./archive.ts";
import { type BaseManifest, ObjectError } from "./envelope.ts";
import { shipperOf } from "./object-names.ts";

export type Encryption = "all" | "partial" | "none";

export class EncryptionSurvey {
  /** By writer. The last segment stands in for a first one that is damaged or has vanished. */
  readonly #samples: Map<string, [first: StoredSegment, last: StoredSegment]> = new Map();

  add(segment: StoredSegment): void {
    const writer = shipperOf(segment);
    this.#samples.set(writer, [this.#samples.get(writer)?.[0] ?? segment, segment]);
  }

  async result(archive: Archive, bases: readonly BaseManifest[]): Promise<Encryption> {
    const found = new Set<boolean | undefined>(bases.map(({ isEncrypted }) => isEncrypted));
    const unknown = [...this.#samples]
      .filter(([writer]) => !bases.some(({ key }) => key.endsWith(`-${writer}.manifest`)))
      .map(([, samples]) => ({ samples, bytes: samples[0].bytes }));
    for await (const each of prefetched(unknown, ({ samples }) => areEncrypted(archive, samples))) found.add(each);
    if (!found.has(true)) return "none";
    return found.has(false) ? "partial" : "all";
  }
}

async function areEncrypted(archive: Archive, samples: readonly StoredSegment[]): Promise<boolean | undefined> {
  for (const sample of samples) {
    const segments = await orObjectError(archive.readSegments(sample));
    if (!(segments instanceof ObjectError)) return segments.every(({ header }) => header.isEncrypted);
  }
  return undefined;
}
