/** Encodings of a message that no encoder writes. They show whether a parser reads protobuf as Go's does. */
import type { Prng } from "../../support/prng.ts";

function varint(value: bigint): number[] {
  const out: number[] = [];
  for (let rest = value; ; rest >>= 7n) {
    const low = Number(rest & 0x7fn);
    if (rest < 128n) return [...out, low];
    out.push(low | 0x80);
  }
}

const tag = (number: number, type: number): number[] => varint(BigInt(number * 8 + type));

/** A field of any number and type with a well-formed value. */
function anyField(random: Prng): number[] {
  const number = random.pick([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 13, 14, 99, 1000, 2 ** 29 - 1]);
  switch (random.integer(5)) {
    case 0:
      return [...tag(number, 0), ...varint(random.pick([0n, 1n, 2n, 300n, 2n ** 32n, 2n ** 63n, 2n ** 64n - 1n]))];
    case 1:
      return [...tag(number, 1), ...random.bytes(8)];
    case 2: {
      const content = random.pick([[], [0], [1, 2], [255, 254], [8, 1], [10, 1, 97], [0x61, 0x62]]);
      return [...tag(number, 2), content.length, ...content];
    }
    case 3:
      return [...tag(number, 5), ...random.bytes(4)];
    default:
      return [...tag(number, 3), ...tag(7, 0), 1, ...tag(number, 4)];
  }
}

/** The first nine bytes of a varint that is too long or too large. */
const FULL: readonly number[] = [255, 255, 255, 255, 255, 255, 255, 255, 255];

/** Bytes that make a message invalid, wherever they are inserted. */
function fault(random: Prng): number[] {
  return random.pick([
    [0x80],
    [0, 0],
    [...tag(1, 2), 200],
    [...tag(1, 6), 1],
    [...tag(1, 7), 1],
    [...tag(3, 4)],
    [...tag(3, 3), ...tag(4, 4)],
    [...tag(3, 0), ...FULL, 0xff, 1],
    [...tag(3, 0), ...FULL, 2],
    [...varint(2n ** 32n * 8n + 8n), 1],
    [...tag(1, 2), ...FULL, 1],
  ]);
}

export function oddBytes(random: Prng, message: Uint8Array): Uint8Array {
  const piece = random.chance(0.7) ? anyField(random) : fault(random);
  switch (random.integer(4)) {
    case 0:
      return Uint8Array.from([...piece, ...message]);
    case 1:
      return Uint8Array.from([...message, ...piece]);
    case 2:
      // Fields given twice: the last one counts, messages merge.
      return Uint8Array.from([...message, ...piece, ...message]);
    default:
      return message.subarray(0, random.integer(message.length + 1));
  }
}
