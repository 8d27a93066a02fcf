/**
 * Command-line flags with the semantics of pflag (GNU style): `--name value`, `--name=value`, `-n value`, `-nvalue`,
 * `-n=value` and combined booleans (`-ab`). Booleans take a value only after `=`. Flags and positional arguments may be
 * mixed until `--`. Values are parsed as by Go's strconv and time packages, with the same error messages.
 * Source of behaviour: pflag 1.0.10.
 */
import { unreachable } from "../../base/assert.ts";
import { goDurationText, nsToMs, parseGoDuration } from "../../base/go/go-duration.ts";
import { goQuote, goQuoteRune } from "../../base/go/go-quote.ts";
import { parseLongDuration, parseSize } from "../../base/text/quantities.ts";
import { parseGoBool, parseGoInteger } from "../flags/go-number.ts";

export type FlagKind =
  | "bool"
  | "string"
  | "int"
  | "int32"
  | "int64"
  | "uint"
  | "uint32"
  | "uint64"
  | "duration"
  /** A duration that also accepts days, such as `7d`. */
  | "longDuration"
  /** Bytes, with or without a unit: `8GiB`. */
  | "size"
  | "stringSlice";

/** The declaration of a flag. `default` is the text that pflag shows (`[a,b]` for a list). */
export interface FlagSpec {
  readonly name: string;
  readonly shorthand?: string;
  /** Other spellings of the name, which the help does not list. */
  readonly aliases?: readonly string[];
  /** True if the flag refuses a second, different value on one command line. Otherwise the last value wins. */
  readonly refusesSecondValue?: boolean;
  readonly kind: FlagKind;
  readonly default: string;
  readonly usage: string;
  readonly hidden?: boolean;
  /** True for a flag that etcd does not have. Set by `withExtensions()`. */
  readonly isExtension?: boolean;
  readonly required?: boolean;
  /** For completion: values to offer. */
  readonly choices?: readonly string[];
  /** For completion: the value is a directory. */
  readonly isDirectory?: boolean;
}

export type FlagValue = boolean | string | bigint | readonly string[];

/** A flag with its current value. Integers are stored as bigint, and durations as bigint nanoseconds. */
export class Flag {
  readonly spec: FlagSpec;
  value: FlagValue;
  /** True once the flag has been given on the command line or through {@link FlagSet.set}. */
  changed = false;

  constructor(spec: FlagSpec) {
    this.spec = spec;
    this.value = spec.kind === "stringSlice" ? sliceDefault(spec.default) : "";
    if (spec.kind !== "stringSlice") {
      const reason = this.assign(spec.default === "" && spec.kind !== "string" ? "0" : spec.default);
      if (reason !== undefined) throw new Error(`default of --${spec.name}: ${reason}`);
    }
  }

  /** Parses `text` and sets the value. Returns an error message if the text is invalid. */
  assign(text: string): string | undefined {
    const { kind } = this.spec;
    switch (kind) {
      case "string":
        this.value = text;
        return undefined;
      case "bool": {
        const value = parseGoBool(text);
        if (value === undefined) return `strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax`;
        this.value = value;
        return undefined;
      }
      case "int":
      case "int64":
        return this.#assignInteger(text, true, 64);
      case "int32":
        return this.#assignInteger(text, true, 32);
      case "uint":
      case "uint64":
        return this.#assignInteger(text, false, 64);
      case "uint32":
        return this.#assignInteger(text, false, 32);
      case "size": {
        const parsed = parseSize(text);
        if (!parsed.ok) return parsed.reason;
        this.value = BigInt(parsed.bytes);
        return undefined;
      }
      case "duration":
      case "longDuration": {
        const parsed = kind === "duration" ? parseGoDuration(text) : parseLongDuration(text);
        if (!parsed.ok) return parsed.reason;
        this.value = parsed.ns;
        return undefined;
      }
      case "stringSlice": {
        const parsed = parseCommaList(text);
        if (!parsed.ok) return parsed.reason;
        this.value = this.changed ? [...(this.value as readonly string[]), ...parsed.values] : parsed.values;
        return undefined;
      }
      default:
        return unreachable(kind);
    }
  }

  /** True if `text` parses to the flag's current value, as `1m` does for `60s`. */
  hasValue(text: string): boolean {
    const other = new Flag(this.spec);
    return other.assign(text) === undefined && other.valueText() === this.valueText();
  }

  #assignInteger(text: string, signed: boolean, bits: 32 | 64): string | undefined {
    // etcd's size flags are plain integers, in which a leading 0 means octal. Parse the text as a size only if it ends
    // in a unit.
    const size = /-(bytes|size)$/.test(this.spec.name) && /\D$/.test(text) ? parseSize(text) : undefined;
    const parsed = parseGoInteger(size?.ok === true ? String(size.bytes) : text, { signed, bits });
    if (!parsed.ok) {
      const why = parsed.reason === "parse error" ? "invalid syntax" : parsed.reason;
      return `strconv.Parse${signed ? "Int" : "Uint"}: parsing ${goQuote(text)}: ${why}`;
    }
    this.value = parsed.value;
    return undefined;
  }

  /** The value formatted as Go prints it, for example in the `ETCDCTL_X=value` lines of --debug. */
  valueText(): string {
    if (Array.isArray(this.value)) return `[${this.value.join(",")}]`;
    const { kind } = this.spec;
    return kind === "duration" || kind === "longDuration" ? goDurationText(this.value as bigint) : String(this.value);
  }
}

export type FlagParseResult =
  { readonly ok: true; readonly args: readonly string[] } | { readonly ok: false; readonly reason: string };

/** pflag's error for `--help` or `-h` when the set defines no such flag. */
const HELP_REQUESTED = "pflag: help requested";

/** The flags that one command understands, by name and by shorthand. */
export class FlagSet {
  readonly #byName = new Map<string, Flag>();
  readonly #byAlias = new Map<string, Flag>();
  readonly #byShorthand = new Map<string, Flag>();
  /** The spelling by which each flag was last given. */
  readonly #spellings = new Map<Flag, string>();

  constructor(flags: Iterable<Flag> = []) {
    for (const flag of flags) this.add(flag);
  }

  add(flag: Flag): void {
    if (this.#byName.has(flag.spec.name)) return;
    this.#byName.set(flag.spec.name, flag);
    for (const alias of flag.spec.aliases ?? []) this.#byAlias.set(alias, flag);
    if (flag.spec.shorthand !== undefined) this.#byShorthand.set(flag.spec.shorthand, flag);
  }

  lookup(name: string): Flag | undefined {
    return this.#byName.get(name) ?? this.#byAlias.get(name);
  }

  lookupShorthand(letter: string): Flag | undefined {
    return this.#byShorthand.get(letter);
  }

  /** All flags, sorted by name. */
  sorted(): Flag[] {
    return [...this.#byName.values()].sort((a, b) => (a.spec.name < b.spec.name ? -1 : 1));
  }

  changed(name: string): boolean {
    return this.#flag(name).changed;
  }

  bool(name: string): boolean {
    return this.#flag(name).value as boolean;
  }

  text(name: string): string {
    return this.#flag(name).value as string;
  }

  list(name: string): readonly string[] {
    return this.#flag(name).value as readonly string[];
  }

  /** The value of an integer flag. Loses precision above 2^53; use {@link bigint} for such values. */
  number(name: string): number {
    return Number(this.#flag(name).value as bigint);
  }

  bigint(name: string): bigint {
    return this.#flag(name).value as bigint;
  }

  /** The value of a duration flag, in milliseconds. */
  durationMs(name: string): number {
    return nsToMs(this.#flag(name).value as bigint);
  }

  /**
   * Sets a flag as if it had been given on the command line. Returns pflag's error message, or undefined on success.
   */
  set(name: string, text: string): string | undefined {
    return assignGiven(this.#flag(name), text);
  }

  parse(args: readonly string[]): FlagParseResult {
    const words: string[] = [];
    let i = 0;
    while (i < args.length) {
      const arg = args[i++]!;
      if (!arg.startsWith("-") || arg.length === 1) {
        words.push(arg);
        continue;
      }
      if (arg === "--") {
        words.push(...args.slice(i));
        break;
      }
      const outcome = arg.startsWith("--") ? this.#parseLong(arg, args, i) : this.#parseShort(arg, args, i);
      if (typeof outcome === "string") return { ok: false, reason: outcome };
      i = outcome;
    }
    return { ok: true, args: words };
  }

  /** Parses one `--name` flag. Returns the index of the next unparsed argument, or an error message. */
  #parseLong(arg: string, args: readonly string[], next: number): number | string {
    const body = arg.slice(2);
    if (body.startsWith("-") || body.startsWith("=")) return `bad flag syntax: ${arg.replace(/(?<=\w)=.*/s, "")}`;
    const equals = body.indexOf("=");
    const name = equals < 0 ? body : body.slice(0, equals);
    const flag = this.lookup(name);
    if (flag === undefined) return name === "help" ? HELP_REQUESTED : `unknown flag: --${name}`;
    if (equals >= 0) return this.#give(flag, `--${name}`, body.slice(equals + 1)) ?? next;
    if (flag.spec.kind === "bool") return this.#give(flag, `--${name}`, "true") ?? next;
    if (next >= args.length) return `flag needs an argument: --${name}`;
    return this.#give(flag, `--${name}`, args[next]!) ?? next + 1;
  }

  #parseShort(arg: string, args: readonly string[], next: number): number | string {
    let letters = arg.slice(1);
    while (letters !== "") {
      const letter = letters[0]!;
      const rest = letters.slice(1);
      const flag = this.#byShorthand.get(letter);
      if (flag === undefined && letter === "h") return HELP_REQUESTED;
      if (flag === undefined) {
        // DIVERGES: pflag prints all the letters, which in `-uroot:secret` or `-password=secret` include a password.
        const name = letters.split("=", 1)[0]!;
        return `unknown shorthand flag: ${goQuoteRune(letter)} in -${this.#byName.has(name) ? name : letter}`;
      }
      if (letters.length > 2 && rest.startsWith("=")) return this.#give(flag, `-${letter}`, rest.slice(1)) ?? next;
      if (flag.spec.kind === "bool") {
        const reason = this.#give(flag, `-${letter}`, "true");
        if (reason !== undefined) return reason;
        letters = rest;
        continue;
      }
      if (rest !== "") return this.#give(flag, `-${letter}`, rest) ?? next;
      if (next >= args.length) return `flag needs an argument: ${goQuoteRune(letter)} in -${letters}`;
      return this.#give(flag, `-${letter}`, args[next]!) ?? next + 1;
    }
    return next;
  }

  #give(flag: Flag, spelling: string, text: string): string | undefined {
    const earlier = this.#spellings.get(flag);
    // A list that repeats all earlier entries drops nothing. Wrappers extend their defaults that way.
    const keepsValue = (): boolean =>
      flag.hasValue(text) ||
      (typeof flag.value === "string" && flag.value.split(",").every((entry) => text.split(",").includes(entry)));
    if (earlier !== undefined && flag.spec.refusesSecondValue === true && !keepsValue())
      return earlier === spelling
        ? `${spelling} is given twice with different values`
        : `${earlier} and ${spelling} mean the same, but have different values`;
    this.#spellings.set(flag, spelling);
    return assignGiven(flag, text);
  }

  #flag(name: string): Flag {
    const flag = this.#byName.get(name);
    if (flag === undefined) throw new Error(`flag accessed but not defined: ${name}`);
    return flag;
  }
}

function assignGiven(flag: Flag, text: string): string | undefined {
  const reason = flag.assign(text);
  if (reason !== undefined) {
    const { name, shorthand } = flag.spec;
    const names = shorthand === undefined ? `--${name}` : `-${shorthand}, --${name}`;
    // DIVERGES: pflag prints the whole text. It may be a URL with credentials, or the next flag if a value is missing.
    const shown = goQuote(text.replace(/(?<=^--[\w-]+=).+|^(?!--[\w-]+=).*(@|:\/\/.*\?).*/s, "REDACTED"));
    return `invalid argument ${shown} for "${names}" flag: ${reason.replaceAll(goQuote(text), () => shown)}`;
  }
  flag.changed = true;
  return undefined;
}

function sliceDefault(text: string): readonly string[] {
  const inner = text.replace(/^\[/, "").replace(/\]$/, "");
  return inner === "" ? [] : inner.split(",");
}

type CommaList = { readonly ok: true; readonly values: string[] } | { readonly ok: false; readonly reason: string };

/** DIVERGES: pflag drops all lines but the first, as of `--endpoints="$(cat list)"` (ADR 0071). */
function parseCommaList(lines: string): CommaList {
  const values: string[] = [];
  for (const [at, text] of lines.split(/\r?\n|\r$/).entries()) {
    const parsed = parseCommaLine(text, at + 1);
    if (!parsed.ok) return parsed;
    values.push(...parsed.values);
  }
  return { ok: true, values };
}

/** Parses comma-separated values with optional double quotes, as Go's encoding/csv does. */
function parseCommaLine(text: string, line: number): CommaList {
  const values: string[] = [];
  if (text === "") return { ok: true, values };
  let at = 0;
  for (;;) {
    if (text[at] === '"') {
      const field = /^"((?:[^"]|"")*)"(?=,|$)/.exec(text.slice(at));
      if (field === null) {
        const column = text.length + 1;
        return {
          ok: false,
          reason: `parse error on line ${line}, column ${column}: extraneous or missing " in quoted-field`,
        };
      }
      values.push(field[1]!.replaceAll('""', '"'));
      at += field[0].length;
    } else {
      const comma = text.indexOf(",", at);
      const end = comma < 0 ? text.length : comma;
      const field = text.slice(at, end);
      const quote = field.indexOf('"');
      if (quote >= 0)
        return {
          ok: false,
          reason: `parse error on line ${line}, column ${at + quote + 1}: bare " in non-quoted-field`,
        };
      values.push(field);
      at = end;
    }
    if (at >= text.length) return { ok: true, values };
    at++;
  }
}
