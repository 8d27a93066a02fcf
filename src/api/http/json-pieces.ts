/**
 * The JSON of a large answer, made while the answer arrives: a list is converted a few elements at a time, in slices
 * that do not hold the loop.
 *
 * Works because responses list their fields in ascending order and the codecs' order is the same.
 */
import { concatBytes, contiguous, totalLength } from "../../base/bytes.ts";
import { type Clock, yieldTurn } from "../../io/clock.ts";
import { fieldEnd, tagAt, varintLengthAt } from "../../proto/field.ts";
import { elementsJsonText, messageJsonText } from "../../proto/json.ts";
import type { MessageCodec } from "../../proto/message-codec.ts";
import type { ArrivingMessage } from "./arriving-message.ts";

/** Messages up to this size are converted in one go: about a millisecond. */
const WHOLE_BYTES_MAX = 128 * 1024;
/** Elements of a list that are converted together: a third faster than one by one. */
const ELEMENTS_BYTES = 4096;
const PIECE_LENGTH = 65_536;
/** A tag and a varint, which tell where a field ends. */
const FIELD_HEAD_BYTES = 15;

interface Conversion {
  readonly message: ArrivingMessage;
  readonly clock: Clock;
  /** Made, and not yet yielded. */
  text: string;
}

/** Of a message in parts; undefined when it is too large for one go. */
export function wholeJson(codec: MessageCodec<object>, parts: readonly Uint8Array[]): string | undefined {
  if (totalLength(parts) > WHOLE_BYTES_MAX) return undefined;
  return messageJsonText(codec.fields, codec.decode(contiguous(parts)));
}

/** Pieces of some 64 KiB, with a turn of the loop between them. Throws BrokenOffError or ProtoError. */
export async function* jsonPieces(
  codec: MessageCodec<object>,
  message: ArrivingMessage,
  clock: Clock,
): AsyncGenerator<string, void, void> {
  const conversion = { message, clock, text: "" };
  yield* objectPieces(codec, conversion, message.length);
  yield conversion.text;
}

/**
 * Of the fields from the message's position to `end`. Large messages among them, as the lists of a transaction, go the
 * same way.
 */
async function* objectPieces(
  codec: MessageCodec<object>,
  conversion: Conversion,
  end: number,
): AsyncGenerator<string, void, void> {
  const { message } = conversion;
  const object = new ObjectText(codec);
  conversion.text += "{";
  while (message.position < end) {
    const left = end - message.position;
    const head = await message.peek(Math.min(left, FIELD_HEAD_BYTES));
    const fieldBytes = fieldEnd(head, 0, left);
    const number = tagAt(head, 0) >>> 3;
    const field = codec.fields.find((each) => each.number === number);
    if (field?.message !== undefined && fieldBytes > WHOLE_BYTES_MAX) {
      const innerEnd = message.position + fieldBytes;
      const tagBytes = varintLengthAt(head, 0, left);
      message.skip(tagBytes + varintLengthAt(head, tagBytes, left));
      conversion.text += object.before(field);
      yield* objectPieces(field.message(), conversion, innerEnd);
    } else if (field?.repeated) {
      const bytes = await message.peek(fieldBytes);
      const runBytes = endOfElements(bytes, left);
      conversion.text += object.before(field) + elementsJsonText(field, codec.decode(bytes, 0, runBytes));
      message.skip(runBytes);
    } else {
      object.addPlain((await message.peek(fieldBytes)).subarray(0, fieldBytes));
      message.skip(fieldBytes);
    }
    if (conversion.text.length > PIECE_LENGTH) {
      yield conversion.text;
      conversion.text = "";
      await yieldTurn(conversion.clock);
    }
  }
  conversion.text += `${object.rest()}}`;
}

/**
 * Behind the first element, and the small ones after it that are at hand. Their message has `left` bytes, which may be
 * more or fewer than `bytes`.
 */
function endOfElements(bytes: Uint8Array, left: number): number {
  const tag = tagAt(bytes, 0);
  let end = fieldEnd(bytes, 0, left);
  while (end < Math.min(left, ELEMENTS_BYTES, bytes.length - FIELD_HEAD_BYTES) && tagAt(bytes, end) === tag) {
    const next = fieldEnd(bytes, end, left);
    if (next > bytes.length || next - end > WHOLE_BYTES_MAX) break;
    end = next;
  }
  return end;
}

/** What stands between the lists and the large messages of one object: names, punctuation, and the plain fields. */
class ObjectText {
  readonly #codec: MessageCodec<object>;
  /** They go through the codec together. */
  readonly #plain: Uint8Array[];
  #openList: string | undefined;
  #separator: string;

  constructor(codec: MessageCodec<object>) {
    this.#codec = codec;
    this.#plain = [];
    this.#openList = undefined;
    this.#separator = "";
  }

  addPlain(field: Uint8Array): void {
    this.#plain.push(field);
  }

  /** Up to the field's value, or its next element. */
  before({ name, repeated }: MessageCodec<object>["fields"][number]): string {
    if (this.#openList === name) return ",";
    const text = this.rest() + this.#member(`${JSON.stringify(name)}:`);
    if (!repeated) return text;
    this.#openList = name;
    return `${text}[`;
  }

  /** The end of an open list, and the plain fields behind it. */
  rest(): string {
    const listEnd = this.#openList === undefined ? "" : "]";
    this.#openList = undefined;
    const plain = this.#codec.decode(concatBytes(this.#plain.splice(0)));
    const members = messageJsonText(this.#codec.fields, plain).slice(1, -1);
    return members === "" ? listEnd : listEnd + this.#member(members);
  }

  #member(text: string): string {
    const separated = this.#separator + text;
    this.#separator = ",";
    return separated;
  }
}
