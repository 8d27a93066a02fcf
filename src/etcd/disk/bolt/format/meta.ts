/**
 * bbolt's meta page, which records a committed transaction and its root page.
 *
 *   offset 16  magic     u32  0xed0cdaed
 *          20  version   u32  2
 *          24  pageSize  u32
 *          28  flags     u32
 *          32  root      u64  page of the root bucket's tree
 *          40  sequence  u64  of the root bucket
 *          48  freelist  u64  page of the persisted freelist, or 2^64-1 = none (NoFreelistSync, what etcd and we write)
 *          56  pageCount u64  high-water mark: the first page number never used
 *          64  txid      u64
 *          72  checksum  u64  FNV-1a of offsets 16 to 71
 *
 * We append a "seal", which holds the root page's checksum (ADR 0057). bbolt does not read these bytes, and zeroes them
 * whenever it writes the page:
 *
 *   offset 80  magic     u32  0x31435354
 *          84  root      u32  checksum of the root page (`page-checksum.ts`)
 *          88  checksum  u32  CRC32C of offsets 16 to 87, which binds the seal to this transaction
 *
 * The meta data and the seal fit in the page's first 512-byte sector, so they are written atomically.
 */
import { crc32c } from "../../../../base/crc32c.ts";
import {
  flagsAndCount,
  flagsOf,
  isPageSize,
  LOW_WORD,
  PAGE_HEADER_BYTES,
  PAGE_ID_LIMIT,
  PageFlag,
  putU64,
  u64At,
} from "./layout.ts";

export const META_BYTES = 80;
const MAGIC = 0xed0cdaed;
const VERSION = 2;
export const SEALED_META_BYTES = 92;
const SEAL_MAGIC = 0x31435354;

export interface Meta {
  readonly pageSize: number;
  /** Page of the root bucket. */
  readonly root: number;
  readonly sequence: number;
  /** Page of the persisted freelist; undefined when there is none. */
  readonly freelist: number | undefined;
  /** High-water mark: pages in the file, used or free. */
  readonly pageCount: number;
  readonly txid: number;
  /**
   * The root page's checksum, from the seal. Undefined if the seal is absent or fails its CRC; a reader then falls back
   * on `seal-recovery.ts`.
   */
  readonly rootChecksum?: number | undefined;
}

/**
 * The state of a meta page's seal (see the file header).
 * - `absent`: all zeros, as bbolt writes these bytes.
 * - `damaged`: invalid, but its magic or its CRC shows that it was a seal.
 * - `garbled`: anything else. Before the corruption it may have been a seal or zeros.
 */
export type SealState = "valid" | "absent" | "damaged" | "garbled";

export interface DecodedMeta {
  readonly meta: Meta;
  readonly seal: SealState;
}

export type MetaResult =
  | ({ readonly ok: true } & DecodedMeta)
  | { readonly ok: false; readonly reason: string; readonly hasValidMagic: boolean };

/**
 * Decodes the meta page at the start of `bytes` (at least {@link META_BYTES} long), and its seal if `bytes` includes
 * it.
 */
export function decodeMeta(bytes: Uint8Array): MetaResult {
  if (bytes.length < META_BYTES) return bad("shorter than a meta page");
  const words = new Uint32Array(bytes.slice(0, META_BYTES).buffer);
  if (words[4] !== MAGIC) return bad(`magic is 0x${words[4]!.toString(16)}, not 0x${MAGIC.toString(16)}`);
  if (words[5] !== VERSION) return bad(`version is ${words[5]}, not ${VERSION}`, true);
  const sum = fnv1a64(bytes.subarray(PAGE_HEADER_BYTES, META_BYTES - 8));
  if (words[18 + LOW_WORD] !== sum.low || words[19 - LOW_WORD] !== sum.high)
    return bad("checksum does not match", true);
  if (flagsOf(words[2]!) !== PageFlag.Meta)
    return bad(`page flags are ${flagsOf(words[2]!)}, not those of a meta page`, true);
  const pageSize = words[6]!;
  if (!isPageSize(pageSize)) return bad(`page size ${pageSize} is not supported`, true);
  const pageCount = u64At(words, 14);
  const root = u64At(words, 8);
  const freelist = u64At(words, 12);
  const none = words[12] === 0xffffffff && words[13] === 0xffffffff;
  const txid = u64At(words, 16);
  if (pageCount < 3 || pageCount > PAGE_ID_LIMIT) return bad(`page count ${pageCount} is out of range`, true);
  if (root < 2 || root >= pageCount) return bad(`root page ${root} is not below the page count ${pageCount}`, true);
  if (!none && (freelist < 2 || freelist >= pageCount))
    return bad(`freelist page ${freelist} is not below the page count ${pageCount}`, true);
  if (!Number.isSafeInteger(txid)) return bad(`txid ${txid} is out of range`, true);
  const meta = { pageSize, root, sequence: u64At(words, 10), freelist: none ? undefined : freelist, pageCount, txid };
  const { seal, rootChecksum } = decodeSeal(bytes);
  return { ok: true, meta: rootChecksum === undefined ? meta : { ...meta, rootChecksum }, seal };
}

function decodeSeal(bytes: Uint8Array): { seal: SealState; rootChecksum?: number } {
  if (bytes.length < SEALED_META_BYTES) return { seal: "absent" };
  const copy = new Uint8Array(bytes.subarray(0, SEALED_META_BYTES));
  const words = new Uint32Array(copy.buffer);
  if (words.subarray(20).every((word) => word === 0)) return { seal: "absent" };
  const hasMagic = words[20] === SEAL_MAGIC;
  words[20] = SEAL_MAGIC;
  if (words[22] === sealChecksum(copy)) return { seal: hasMagic ? "valid" : "damaged", rootChecksum: words[21]! };
  return { seal: hasMagic ? "damaged" : "garbled" };
}

function sealChecksum(bytes: Uint8Array): number {
  return crc32c(bytes.subarray(PAGE_HEADER_BYTES, SEALED_META_BYTES - 4), 0);
}

/**
 * Encodes a meta page into `into`, which must be `meta.pageSize` zero bytes. The slot is `txid % 2` unless one is
 * given.
 */
export function encodeMeta(meta: Meta, into: Uint8Array, slot: number = meta.txid % 2): void {
  const words = new Uint32Array(SEALED_META_BYTES / 4);
  putU64(words, 0, slot);
  words[2] = flagsAndCount(PageFlag.Meta, 0);
  words[4] = MAGIC;
  words[5] = VERSION;
  words[6] = meta.pageSize;
  putU64(words, 8, meta.root);
  putU64(words, 10, meta.sequence);
  if (meta.freelist === undefined) words.fill(0xffffffff, 12, 14);
  else putU64(words, 12, meta.freelist);
  putU64(words, 14, meta.pageCount);
  putU64(words, 16, meta.txid);
  const bytes = new Uint8Array(words.buffer);
  const sum = fnv1a64(bytes.subarray(PAGE_HEADER_BYTES, META_BYTES - 8));
  words[18 + LOW_WORD] = sum.low;
  words[19 - LOW_WORD] = sum.high;
  if (meta.rootChecksum !== undefined) {
    words[20] = SEAL_MAGIC;
    words[21] = meta.rootChecksum;
    words[22] = sealChecksum(bytes);
  }
  into.set(bytes);
}

function bad(reason: string, hasValidMagic = false): MetaResult {
  return { ok: false, reason, hasValidMagic };
}

interface Fnv64 {
  readonly high: number;
  readonly low: number;
}

/**
 * 64-bit FNV-1a (Go hash/fnv New64a), the checksum of bbolt's meta pages. The state is kept in two 32-bit halves. The
 * prime is 2^40 + 0x1b3, so each step multiplies by 0x1b3 with carry, and adds the low half, shifted left by 8, to the
 * high half.
 */
export function fnv1a64(bytes: Uint8Array): Fnv64 {
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  for (let i = 0; i < bytes.length; i++) {
    low = (low ^ bytes[i]!) >>> 0;
    const product = low * 0x1b3;
    high = (high * 0x1b3 + Math.floor(product / 0x1_0000_0000) + ((low << 8) >>> 0)) % 0x1_0000_0000;
    low = product % 0x1_0000_0000;
  }
  return { high, low };
}
