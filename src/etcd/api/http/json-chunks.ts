/**
 * Converts a large protobuf response to JSON while the response is still being produced. Lists are converted a few
 * elements at a time, so that the event loop is not blocked.
 *
 * This relies on responses encoding their fields in ascending order, which is also the order that the codecs use.
 */
import { concatBytes, contiguous, totalLength } from "../../../base/bytes.ts";
import { type Clock, yieldTurn } from "../../../base/io/clock.ts";
import { fieldEnd, tagAt, varintLengthAt } from "../../../base/proto/field.ts";
import { elementsJsonText, messageJsonText } from "../../../base/proto/json.ts";
import type { MessageCodec } from "../../../base/proto/message-codec.ts";
import type { ArrivingMessage } from "./arriving-message.ts";

/** Messages up to this size are converted in one step, which takes about a millisecond. */
const WHOLE_BYTES_MAX = 128 * 1024;
/** List elements are converted in batches of this size, which is a third faster than one by one. */
const ELEMENTS_BYTES = 4096;
const CHUNK_LENGTH = 65_536;
/** The maximum size of a tag and a varint, which together determine where a field ends. */
const FIELD_HEAD_BYTES = 15;

interface Conversion {
  readonly message: ArrivingMessage;
  readonly clock: Clock;
  /** JSON text that has been produced but not yet yielded. */
  text: string;
}

/** Converts a message, given in parts, to JSON. Returns undefined if it is too large to convert in one step. */
export function wholeJson(codec: MessageCodec<object>, parts: readonly Uint8Array[]): string | undefined {
  if (totalLength(parts) > WHOLE_BYTES_MAX) return undefined;
  return messageJsonText(codec.fields, codec.decode(contiguous(parts)));
}

/**
 * Yields the message's JSON in chunks of about 64 KiB, and lets the event loop run between chunks. Throws
 * BrokenOffError or ProtoError.
 */
export async function* jsonChunks(
  codec: MessageCodec<object>,
  message: ArrivingMessage,
  clock: Clock,
): AsyncGenerator<string, void, void> {
  const conversion = { message, clock, text: "" };
  yield* objectChunks(codec, conversion, message.length);
  yield conversion.text;
}

/**
 * Converts the fields from the message's current position up to `end` into a JSON object. Large nested messages, such
 * as the range responses of a transaction, are converted recursively.
 */
async function* objectChunks(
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
      yield* objectChunks(field.message(), conversion, innerEnd);
    } else if (field?.repeated) {
      const bytes = await message.peek(fieldBytes);
      const runBytes = endOfElements(bytes, left);
      conversion.text += object.before(field) + elementsJsonText(field, codec.decode(bytes, 0, runBytes));
      message.skip(runBytes);
    } else {
      object.addPlain((await message.peek(fieldBytes)).subarray(0, fieldBytes));
      message.skip(fieldBytes);
    }
    if (conversion.text.length > CHUNK_LENGTH) {
      yield conversion.text;
      conversion.text = "";
      await yieldTurn(conversion.clock);
    }
  }
  conversion.text += `${object.rest()}}`;
}

/**
 * Returns the end offset of a batch of list elements: the first one, and the small ones after it that are already in
 * `bytes`. `left` is the remaining length of the enclosing message, which may be more or less than `bytes` holds.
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

/**
 * Produces the JSON of an object apart from its list elements and large nested messages: member names, punctuation and
 * the remaining (plain) fields.
 */
class ObjectText {
  readonly #codec: MessageCodec<object>;
  /** The encoded plain fields that are not converted yet. They are decoded together. */
  readonly #plain: Uint8Array[] = [];
  #openList: string | undefined;
  #separator = "";

  constructor(codec: MessageCodec<object>) {
    this.#codec = codec;
  }

  addPlain(field: Uint8Array): void {
    this.#plain.push(field);
  }

  /** Returns the text that precedes the field's value, or its next list element. */
  before({ name, repeated }: MessageCodec<object>["fields"][number]): string {
    if (this.#openList === name) return ",";
    const text = this.rest() + this.#member(`${JSON.stringify(name)}:`);
    if (!repeated) return text;
    this.#openList = name;
    return `${text}[`;
  }

  /** Returns the text that closes an open list, followed by the pending plain fields. */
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
