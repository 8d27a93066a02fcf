/**
 * Recovers the root page's checksum when a meta page's seal, the extra record that normally stores it, is missing or
 * damaged. Every root page that this server writes ends with its own checksum, whereas bbolt's ends with zeros. So a
 * damaged seal neither disables verification nor loses a transaction.
 *
 * This server also writes such root pages in a file whose other pages do not all have checksums yet. A reader that
 * starts from a recovered checksum must therefore accept child checksums of 0. The file counts as fully checksummed
 * only if the reader finds none.
 */
import { wordsOf } from "./format/layout.ts";
import type { DecodedMeta, Meta } from "./format/meta.ts";
import { checkNodePage, NodePage, overflowOf } from "./format/node-page.ts";
import { storedChecksum } from "./format/page-checksum.ts";

/** A placeholder for a root checksum that cannot be recovered, so that the root page fails verification. */
const UNMATCHED_CHECKSUM = 1;
const ROOT_BYTES_MAX = 2 ** 30;

/** Reads a range of the file. Returns undefined if the bytes are not available. */
type ReadBytes = (at: number, length: number) => Uint8Array | undefined;

/**
 * True if the seal is damaged or may be. `other` is the other meta page, if valid. An absent seal next to a sealed meta
 * page can mean either that bbolt, which writes no seals, made the last commit, or that the seal was damaged.
 */
export function isSealInDoubt({ seal }: DecodedMeta, other: DecodedMeta | undefined): boolean {
  return seal === "absent" ? other !== undefined && other.seal !== "absent" : seal !== "valid";
}

/**
 * Returns the meta page with a recovered root checksum, for a seal that is in doubt. If the result has no root
 * checksum, another program wrote the transaction.
 */
export function withRecoveredSeal({ meta, seal }: DecodedMeta, read: ReadBytes): Meta {
  const rootChecksum =
    meta.rootChecksum ?? ownChecksumOfRoot(meta, read) ?? (seal === "damaged" ? UNMATCHED_CHECKSUM : undefined);
  return rootChecksum === undefined ? meta : { ...meta, rootChecksum };
}

function ownChecksumOfRoot({ root, pageSize, pageCount }: Meta, read: ReadBytes): number | undefined {
  const first = read(root * pageSize, pageSize);
  if (first === undefined) return undefined;
  const pages = overflowOf(wordsOf(first), 0) + 1;
  if (root + pages > pageCount || pages * pageSize > ROOT_BYTES_MAX) return undefined;
  const bytes = pages === 1 ? first : read(root * pageSize, pages * pageSize);
  if (bytes === undefined) return undefined;
  const page = new NodePage(root, bytes, wordsOf(bytes), 0, bytes.length);
  return checkNodePage(page, { pageCount, inline: false }) === undefined ? storedChecksum(page) : undefined;
}
