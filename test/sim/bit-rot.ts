/** Injects flipped bits and faulty writes into a member's disk. */

import { FileError } from "../../src/base/io/file-system.ts";
import { decodeMeta, META_BYTES, SEALED_META_BYTES } from "../../src/etcd/disk/bolt/format/meta.ts";
import type { SimulatedDisk } from "./disk.ts";
import type { SeededRandom } from "./random.ts";

export const DATABASE = "data/member/snap/db";
const PAGE_BYTES = 4096;

/** Contents of the database file; empty when there is none. */
function databaseBytes(disk: SimulatedDisk): Uint8Array {
  try {
    return disk.contents(DATABASE);
  } catch (error) {
    if (error instanceof FileError && error.code === "ENOENT") return new Uint8Array(0);
    throw error;
  }
}

/** Flips one bit in one of the two meta pages, chosen at random. Returns false unless both were valid. */
export function damageMetaPage(disk: SimulatedDisk, random: SeededRandom): boolean {
  const bytes = databaseBytes(disk);
  for (const slot of [0, 1])
    if (bytes.length < 2 * PAGE_BYTES || !decodeMeta(bytes.subarray(slot * PAGE_BYTES)).ok) return false;
  disk.flipBit(DATABASE, random.integer(2) * PAGE_BYTES + 16 + random.integer(64), random.integer(8));
  return true;
}

/** Makes the database look as if bbolt had written it last, so that changes to its pages are taken for bbolt's. */
export function dropChecksums(disk: SimulatedDisk): void {
  const bytes = databaseBytes(disk);
  for (const page of [0, PAGE_BYTES])
    for (const [i, byte] of [...bytes.subarray(page + META_BYTES, page + SEALED_META_BYTES)].entries())
      for (let bit = 0; bit < 8; bit++) if ((byte >> bit) & 1) disk.flipBit(DATABASE, page + META_BYTES + i, bit);
}

export const LIES = ["flips", "zeroes", "loses", "misplaces"] as const;
export type Lie = (typeof LIES)[number];

/** From now on, some writes of the database's pages, or of the files under `prefix`, go wrong without an error. */
export function lieAboutWrites(disk: SimulatedDisk, lie: Lie, random: SeededRandom, prefix: string = DATABASE): void {
  disk.alterWrite = (path, write) => {
    const { position } = write;
    if (!path.startsWith(prefix) || position < 2 * PAGE_BYTES || !random.chance(0.2)) return write;
    const bytes = Buffer.concat(write.parts);
    if (lie === "loses") return { parts: [], position };
    if (lie === "misplaces")
      return { parts: [bytes], position: PAGE_BYTES * (2 + random.integer(position / PAGE_BYTES)) };
    const at = random.integer(bytes.length);
    if (lie === "flips") bytes[at]! ^= 1 << random.integer(8);
    else bytes.fill(0, at - (at % 512), at - (at % 512) + 512);
    return { parts: [bytes], position };
  };
}

/** Flips one bit in every copy of the text in the database file, and returns the number of copies. */
export function damageText(disk: SimulatedDisk, text: string): number {
  const bytes = Buffer.from(databaseBytes(disk));
  let found = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    disk.flipBit(DATABASE, at, 0);
    found++;
  }
  return found;
}
