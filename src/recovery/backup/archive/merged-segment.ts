/**
 * The format of a merged segment, which holds consecutive archive segments byte for byte, so that merging needs no
 * private key. It is named like one long segment, and its envelope has format 2.
 *
 *   etcd-ts-backup 2 LENGTH SHA256 \n
 *   {"key": ..., "parts": [{"key": ..., "bytes": ...}, ...]} \n
 *   the parts, each with its own envelope
 */
import type { StoredObject } from "../store/object-store.ts";
import { type Header, ObjectError, type SegmentHeader, sealChunks, unseal } from "./envelope.ts";
import { isMerged, parseSegmentKey, type SegmentName } from "./object-names.ts";

const MERGED_FORMAT = 2;

export type StoredSegment = SegmentName & StoredObject;

export interface Segment extends StoredSegment {
  readonly header: SegmentHeader;
  readonly payload: Uint8Array;
}

interface MergedHeader extends Pick<Header, "key"> {
  readonly parts: readonly StoredObject[];
}

export interface SealedSegment extends StoredSegment {
  readonly sealed: Uint8Array;
}

export function sealMerged(key: string, parts: readonly SealedSegment[]): Uint8Array {
  const header: MergedHeader = { key, parts: parts.map((part) => ({ key: part.key, bytes: part.sealed.length })) };
  return sealChunks(
    MERGED_FORMAT,
    header,
    parts.map(({ sealed }) => sealed),
  );
}

/**
 * Returns the segments in an object: several if it is merged, and otherwise one. Payloads are views into `bytes`.
 * Throws ObjectError.
 */
export function unsealSegments(stored: StoredSegment, bytes: Uint8Array): Segment[] {
  if (!isMerged(stored)) return [unsealSegment(stored, bytes)];
  const { header, payload } = unseal(stored.key, bytes, MERGED_FORMAT);
  const [, history = ""] = stored.key.split("/");
  let at = 0;
  return (header as Header & MergedHeader).parts.map((part) => {
    const name = parseSegmentKey(history, part.key);
    if (name === undefined) throw new ObjectError(stored.key, `foreign object: it holds ${JSON.stringify(part.key)}`);
    at += part.bytes;
    return unsealSegment({ ...name, ...part }, payload.subarray(at - part.bytes, at));
  });
}

function unsealSegment(stored: StoredSegment, bytes: Uint8Array): Segment {
  const { header, payload } = unseal(stored.key, bytes);
  return { ...stored, header: header as SegmentHeader, payload };
}
