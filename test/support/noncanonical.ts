/** Random writes in valid protobuf encodings that Go's encoders never produce. */
import { concatBytes, EMPTY_BYTES } from "../../src/base/bytes.ts";
import { KVService } from "../../src/base/proto/generated/rpc.ts";
import type { FieldInfo, MessageCodec, MethodInfo } from "../../src/base/proto/message-codec.ts";
import { Reader } from "../../src/base/proto/reader.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { type Dice, mayCrashEtcd, type RandomRequests } from "./kv-requests.ts";

export interface EncodedWrite {
  readonly field: RequestField;
  readonly path: string;
  readonly canonical: Uint8Array;
  /** The same request. By chance it may equal `canonical`. */
  readonly variant: Uint8Array;
}

export function randomWrite(requests: RandomRequests): EncodedWrite {
  const { dice } = requests;
  const write = (field: RequestField, { path, request }: MethodInfo, message: object): EncodedWrite => {
    const canonical = request.encode(message);
    // At the low rates most variants have a single oddity, which no other one can mask.
    const variant = new VariantEncoder(dice, dice.pick([1, 3, 25])).message(request, canonical);
    return { field, path, canonical, variant };
  };
  if (dice.chance(40)) return write(RequestField.Put, KVService.put, requests.put());
  if (dice.chance(25)) return write(RequestField.DeleteRange, KVService.deleteRange, requests.deletion());
  const txn = requests.txn(2);
  return mayCrashEtcd(txn) ? randomWrite(requests) : write(RequestField.Txn, KVService.txn, txn);
}

/** Field 20 as varint and as group, and field 1 as fixed32, which no request declares. */
const UNKNOWN_FIELDS = ["a00107", "a301a401", "0d01020304"].map((hex) => Buffer.from(hex, "hex"));

class VariantEncoder {
  readonly #dice: Dice;
  readonly #percent: number;

  constructor(dice: Dice, percent: number) {
    this.#dice = dice;
    this.#percent = percent;
  }

  message({ fields }: MessageCodec<object>, canonical: Uint8Array): Uint8Array {
    const defaults = fields.filter((field) => !field.repeated && field.oneof === undefined && this.#deviates());
    const parts = defaults.map((field) => this.#default(field));
    const reader = new Reader(canonical, 0, canonical.length);
    while (reader.at < reader.end) {
      const number = reader.tag() >>> 3;
      const field = fields.find((each) => each.number === number)!;
      if (field.oneof !== undefined && this.#deviates())
        parts.push(this.#default(this.#dice.pick(fields.filter(({ oneof }) => oneof === field.oneof))));
      parts.push(...this.#occurrences(field, reader));
    }
    if (this.#deviates()) parts.push(this.#dice.pick(UNKNOWN_FIELDS));
    return concatBytes(parts);
  }

  #occurrences(field: FieldInfo, reader: Reader): Uint8Array[] {
    const isDuplicated = !field.repeated && this.#deviates();
    if (field.message !== undefined) {
      const whole = this.#field(field, this.message(field.message(), reader.bytesView()));
      return isDuplicated ? [whole, this.#default(field)] : [whole];
    }
    let value = field.kind === "bytes" ? reader.bytesView() : reader.uint64Big();
    if (typeof value === "bigint" && (field.kind === "bool" || field.kind === "enum") && this.#deviates())
      value ^= 1n << 40n;
    return Array.from({ length: isDuplicated ? 2 : 1 }, () => this.#field(field, value));
  }

  #default(field: FieldInfo): Uint8Array {
    return this.#field(field, field.kind === "bytes" || field.kind === "message" ? EMPTY_BYTES : 0n);
  }

  #field({ number }: FieldInfo, value: bigint | Uint8Array): Uint8Array {
    const tag = BigInt(number * 8);
    if (typeof value === "bigint") return concatBytes([this.#varint(tag), this.#varint(value)]);
    return concatBytes([this.#varint(tag + 2n), this.#varint(BigInt(value.length)), value]);
  }

  #varint(value: bigint): Uint8Array {
    const groups = [Number(value & 127n)];
    for (let rest = value >> 7n; rest > 0n; rest >>= 7n) groups.push(Number(rest & 127n));
    if (groups.length < 10 && this.#deviates()) groups.push(0);
    return Uint8Array.from(groups, (group, at) => (at < groups.length - 1 ? group | 128 : group));
  }

  #deviates(): boolean {
    return this.#dice.chance(this.#percent);
  }
}
