/**
 * A persisted freelist page, as written by `bbolt compact` and by etcd before NoFreelistSync. Page numbers follow the
 * header as u64. If the header's count is 0xffff, the first u64 is the count. We read freelists to check files, and
 * never write one.
 */
import { countOf, flagsOf, PAGE_HEADER_BYTES, PageFlag, u64At } from "./layout.ts";

export type FreelistResult =
  { readonly ok: true; readonly pages: readonly number[] } | { readonly ok: false; readonly reason: string };

/** Decodes a freelist page, including its overflow pages. */
export function decodeFreelist(words: Uint32Array): FreelistResult {
  if (flagsOf(words[2]!) !== PageFlag.Freelist)
    return { ok: false, reason: `page flags ${flagsOf(words[2]!)} are not those of a freelist` };
  let at = PAGE_HEADER_BYTES >>> 2;
  let count = countOf(words[2]!);
  if (count === 0xffff) {
    if (at + 2 > words.length) return { ok: false, reason: "freelist is cut" };
    count = u64At(words, at);
    at += 2;
  }
  if (at + count * 2 > words.length)
    return { ok: false, reason: `freelist of ${count} pages does not fit its ${words.length * 4} bytes` };
  const pages: number[] = [];
  for (let i = 0; i < count; i++, at += 2) pages.push(u64At(words, at));
  return { ok: true, pages };
}
