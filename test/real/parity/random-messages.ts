/**
 * Random requests for any method, built from the generated field tables. A field's name selects its pool of values.
 * Pools are small, so that requests interact, and hold the values on which implementations tend to differ: empty,
 * negative, far beyond 2^53, or outside an enumeration.
 */
import { EMPTY_BYTES, utf8 } from "../../../src/base/bytes.ts";
import type { FieldInfo, MessageCodec } from "../../../src/base/proto/message-codec.ts";
import type { Prng } from "../../support/prng.ts";
import type { Known } from "./known.ts";

type Properties = Record<string, unknown>;

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (c) => c.charCodeAt(0));

const KEYS = ["a", "b", "k", "k1", "k2", "k3", "\0", "\0\0", "\xff", "\xff\xff", "\x80\x7f"].map(bytes);
const ENDS = [...KEYS, bytes("\0"), bytes("\0"), bytes("l"), bytes("z")];
const VALUES = ["", "1", "2", "a", "\xff\0", "v".repeat(3000)].map(bytes);
const LEASES: readonly bigint[] = [1n, 77n, 0x7fff_ffff_ffff_fff0n, -5n];
const TIMES_TO_LIVE = [5000, 100_000, 9_000_000_000, 9_000_000_001, 2 ** 62];
const NAMES = ["root", "alice", "bob", "readers", "", "ünï", "a b"];
const PASSWORDS = ["pw", "pw", "other", ""];
const URLS = [
  "http://127.0.0.1:2380",
  "127.0.0.1:1",
  "http://localhost",
  "ftp://a:1",
  "http://a:1/path",
  "",
  "http://b:x",
];
/** Integers beyond the exact range of a double. */
const HUGE = [2 ** 53, 2 ** 60, 2 ** 62];

export class RandomMessages {
  readonly #random: Prng;
  readonly #known: Known;

  constructor(random: Prng, known: Known) {
    this.#random = random;
    this.#known = known;
  }

  message<M extends object>(codec: MessageCodec<M>, depth: number = 2): M {
    const random = this.#random;
    const message = codec.create();
    const out = message as Properties;
    const unions = new Map<string, FieldInfo[]>();
    for (const field of codec.fields) {
      if (field.oneof !== undefined) unions.set(field.oneof, [...(unions.get(field.oneof) ?? []), field]);
      else if (field.repeated) {
        const length = depth === 0 ? 0 : random.integer(field.kind === "message" ? 4 : 3);
        out[field.property] = Array.from({ length }, () => this.#value(codec, field, depth));
      } else if (field.kind !== "message" || random.chance(0.9)) {
        out[field.property] = this.#value(codec, field, depth);
      }
    }
    for (const members of unions.values()) {
      if (random.chance(0.03)) continue;
      const field = this.#unionMember(members, out, depth);
      out[field.property] = this.#value(codec, field, depth);
    }
    return message;
  }

  /** A compare usually sets the union member that its target names. */
  #unionMember(members: readonly FieldInfo[], message: Properties, depth: number): FieldInfo {
    const target = message["target"];
    if (typeof target === "number" && this.#random.chance(0.9)) return members[target] ?? members[0]!;
    const usable = members.filter((field) => depth > 0 || field.name !== "request_txn");
    return this.#random.pick(usable);
  }

  #value(codec: MessageCodec<object>, field: FieldInfo, depth: number): unknown {
    const random = this.#random;
    switch (field.kind) {
      case "message":
        return this.message(field.message!(), depth - 1);
      case "bool":
        return random.chance(0.25);
      case "enum":
        return random.chance(0.03) ? random.pick([7, -1]) : random.pick([...field.enum!.nameByValue.keys()]);
      case "string":
        return this.#text(field);
      case "bytes":
        return this.#bytes(codec, field);
      default:
        return field.big ? this.#identifier(field) : this.#number(field);
    }
  }

  #text(field: FieldInfo): string {
    const random = this.#random;
    if (field.name === "peerURLs") return random.pick(URLS);
    if (field.name === "password") return random.pick(PASSWORDS);
    if (field.name === "hashedPassword") return random.chance(0.9) ? "" : "bm90IGEgaGFzaA==";
    if (field.name === "version") return random.pick(["3.6", "3.6.0", "3.7.0", "x", "", "3.8.0", "v3.6"]);
    return random.pick(NAMES);
  }

  #bytes(codec: MessageCodec<object>, field: FieldInfo): Uint8Array {
    const random = this.#random;
    if (field.name === "value") return random.pick(VALUES);
    if (field.name === "range_end") {
      if (codec.typeName.endsWith("Compare") && random.chance(0.7)) return EMPTY_BYTES;
      return random.chance(0.5) ? EMPTY_BYTES : random.pick(ENDS);
    }
    if (field.name === "name") return utf8(random.pick(["lock", "vote", ""]));
    return random.chance(0.03) ? EMPTY_BYTES : random.pick(KEYS);
  }

  #identifier(field: FieldInfo): bigint {
    const random = this.#random;
    if (/lease|^ID$/.test(field.name) && random.chance(0.95))
      return random.chance(0.6) && field.name === "lease" ? 0n : random.pick(LEASES);
    return random.pick([0n, 1n, 0x7fff_ffff_ffff_ffffn, this.#known.memberId]);
  }

  #number(field: FieldInfo): number {
    const random = this.#random;
    const { revision, compactRevision } = this.#known;
    if (field.name === "TTL") return random.pick(TIMES_TO_LIVE);
    if (field.name === "limit") return random.chance(0.5) ? 0 : random.integer(7) - 1;
    if (field.name === "version") return random.integer(4);
    if (field.name === "watch_id") return random.chance(0.7) ? 0 : random.integer(6) - 1;
    if (random.chance(/^(min|max)_/.test(field.name) ? 0.8 : 0.4)) return 0;
    if (random.chance(0.02)) return random.pick(HUGE);
    if (random.chance(0.05)) return -random.integer(3);
    const low = Math.max(0, compactRevision - 2);
    return low + random.integer(revision - low + 3);
  }
}
