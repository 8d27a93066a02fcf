/**
 * The subset of ASN.1 DER (X.690) that certificates, revocation lists and TLS sessions need.
 *
 * ```
 * element = tag (1 byte: class, constructed bit, number < 31) | length | contents
 * length  = 0..127 in one byte, or 0x80+n followed by n bytes, most significant first
 * ```
 */

export const DerTag = {
  Boolean: 0x01,
  Integer: 0x02,
  BitString: 0x03,
  OctetString: 0x04,
  ObjectId: 0x06,
  Utf8String: 0x0c,
  NumericString: 0x12,
  PrintableString: 0x13,
  TeletexString: 0x14,
  Ia5String: 0x16,
  UtcTime: 0x17,
  GeneralizedTime: 0x18,
  BmpString: 0x1e,
  Sequence: 0x30,
  Set: 0x31,
} as const;

/** A parsed DER element. `contents` is a view of the input, not a copy. */
export interface DerElement {
  readonly tag: number;
  readonly contents: Uint8Array;
}

const LENGTH_BYTES_MAX = 4;

/** Parses the consecutive elements in `bytes`. Returns undefined if they are not valid DER. */
export function readDer(bytes: Uint8Array): DerElement[] | undefined {
  const elements: DerElement[] = [];
  for (let at = 0; at < bytes.length;) {
    const element = derElementAt(bytes, at);
    if (element === undefined) return undefined;
    elements.push({ tag: element.tag, contents: element.contents });
    at = element.end;
  }
  return elements;
}

/** Parses the element at `start`, and also returns the offset after it. Undefined if it is malformed or truncated. */
export function derElementAt(bytes: Uint8Array, start: number): (DerElement & { readonly end: number }) | undefined {
  let at = start;
  const tag = bytes[at++]!;
  // Multi-byte tags are rejected: they occur neither in certificates nor in revocation lists.
  if ((tag & 0x1f) === 0x1f || at >= bytes.length) return undefined;
  let length = bytes[at++]!;
  if (length >= 0x80) {
    const count = length & 0x7f;
    if (count === 0 || count > LENGTH_BYTES_MAX || at + count > bytes.length) return undefined;
    length = 0;
    for (let i = 0; i < count; i++) length = length * 256 + bytes[at++]!;
  }
  const end = at + length;
  return end > bytes.length ? undefined : { tag, contents: bytes.subarray(at, end), end };
}

/** Encodes an element from its tag and the concatenation of `contents`. */
export function der(tag: number, ...contents: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of contents) length += part.length;
  const head = [tag];
  if (length < 0x80) head.push(length);
  else {
    const bytes: number[] = [];
    for (let rest = length; rest > 0; rest = Math.floor(rest / 256)) bytes.unshift(rest % 256);
    head.push(0x80 + bytes.length, ...bytes);
  }
  const out = new Uint8Array(head.length + length);
  out.set(head);
  let at = head.length;
  for (const part of contents) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

export function derSequence(...contents: readonly Uint8Array[]): Uint8Array {
  return der(DerTag.Sequence, ...contents);
}

/** Encodes a non-negative integer from its big-endian bytes. */
export function derInteger(magnitude: Uint8Array): Uint8Array {
  let from = 0;
  while (from < magnitude.length - 1 && magnitude[from] === 0) from++;
  const bytes = magnitude.subarray(from);
  // DER integers are signed, so prepend a zero byte if the top bit is set.
  return (bytes[0] ?? 0) >= 0x80 || bytes.length === 0
    ? der(DerTag.Integer, Uint8Array.of(0), bytes)
    : der(DerTag.Integer, bytes);
}

/** Encodes an object identifier that is given in dotted form. */
export function derObjectId(dotted: string): Uint8Array {
  const [first = 0, second = 0, ...rest] = dotted.split(".").map(Number);
  const bytes: number[] = [];
  for (const arc of [first * 40 + second, ...rest]) {
    const groups = [arc % 128];
    for (let left = Math.floor(arc / 128); left > 0; left = Math.floor(left / 128)) groups.unshift(0x80 + (left % 128));
    bytes.push(...groups);
  }
  return der(DerTag.ObjectId, Uint8Array.from(bytes));
}

/** Encodes bytes as a BIT STRING. */
export function derBitString(bytes: Uint8Array, unusedBits = 0): Uint8Array {
  return der(DerTag.BitString, Uint8Array.of(unusedBits), bytes);
}
