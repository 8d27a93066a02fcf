/**
 * Finds the root page's checksum when the seal of a meta page does not give it. Every root page that we write ends with
 * its own checksum, and bbolt ends it with zeros, so damage to a seal neither turns verification off nor costs a
 * transaction.
 *
 * We also write the root pages of a file that is not covered yet. A reader that starts from a recovered checksum must
 * therefore accept links of 0, and the file is covered only if it meets none.
 */
import { wordsOf } from "../../codec/bolt/layout.ts";
import type { DecodedMeta, Meta } from "../../codec/bolt/meta.ts";
import { checkNodePage, NodePage, overflowOf } from "../../codec/bolt/node-page.ts";
import { storedChecksum } from "../../codec/bolt/page-checksum.ts";

/** Stands for the checksum of a root page that has lost it. */
const UNMATCHED_CHECKSUM = 1;
const ROOT_BYTES_MAX = 2 ** 30;

/** Undefined if the bytes are not there. */
type ReadBytes = (at: number, length: number) => Uint8Array | undefined;

/** `other`: the other meta page, if it is valid. Zeros beside its seal are one commit of bbolt, or damage. */
export function isSealInDoubt({ seal }: DecodedMeta, other: DecodedMeta | undefined): boolean {
  return seal === "absent" ? other !== undefined && other.seal !== "absent" : seal !== "valid";
}

/** For a seal in doubt. Without a root checksum in the result, another program wrote the transaction. */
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
