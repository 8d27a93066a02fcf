/**
 * Parses the server's flags with the semantics of Go's flag package. `-x` and `--x` are equivalent, and a value is
 * given as `--x=v` or `--x v`. Booleans take no separate argument. If a flag is repeated, the last value wins. `--` or
 * the first argument without a dash ends the flags.
 */

import { isDeepStrictEqual } from "node:util";
import { unreachable } from "../../base/assert.ts";
import { nsToMs, parseGoDuration } from "../../base/go/go-duration.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type GoUrl, parseUrlList } from "../../base/go/go-url.ts";
import { parseLongDuration, parseSize } from "../../base/text/quantities.ts";
import type { Option } from "../../etcd/member/config/options/option.ts";
import { FeatureGates } from "./feature-gates.ts";
import { parseGoBool, parseGoInteger } from "./go-number.ts";
import { inUnit, parseOrigins, splitUrls } from "./natural-values.ts";

/**
 * The value of a URL list flag. `texts` has the values as strings, including special ones that are not URLs, such as
 * "*" for --cors.
 */
export interface UrlsValue {
  readonly urls: readonly GoUrl[];
  readonly texts: ReadonlySet<string>;
}

type FlagValue = string | boolean | number | readonly string[] | UrlsValue | FeatureGates;

export type ParseOutcome =
  | { readonly kind: "ok"; readonly rest: readonly string[] }
  | { readonly kind: "help" }
  | { readonly kind: "refused"; readonly name: string; readonly reason: string };

export class FlagSet {
  /** Flags whose value was replaced by a different one later on the command line. */
  readonly overridden: Set<string> = new Set();
  readonly #definitions: ReadonlyMap<string, Option>;
  readonly #values = new Map<string, FlagValue>();
  readonly #given = new Set<string>();

  constructor(definitions: readonly Option[]) {
    this.#definitions = new Map(definitions.map((definition) => [definition.name, definition]));
    for (const definition of definitions) this.#values.set(definition.name, zeroOf(definition));
    for (const definition of definitions) {
      if (definition.default === "") continue;
      const reason = this.#assign(definition, definition.default);
      if (reason !== undefined) throw new Error(`default of --${definition.name}: ${reason}`);
    }
  }

  /** Parses the arguments, without the program name. Flags that precede an invalid one stay set. */
  parse(args: readonly string[]): ParseOutcome {
    const earlier = new Map<string, string>();
    let i = 0;
    while (i < args.length) {
      const arg = args[i]!;
      if (arg.length < 2 || !arg.startsWith("-")) break;
      i++;
      if (arg === "--") break;
      const body = arg.slice(arg[1] === "-" ? 2 : 1);
      if (body === "" || body.startsWith("-") || body.startsWith("="))
        return { kind: "refused", name: "", reason: `bad flag syntax: ${arg}` };
      const equals = body.indexOf("=");
      const name = equals < 0 ? body : body.slice(0, equals);
      let value = equals < 0 ? undefined : body.slice(equals + 1);
      const definition = this.#definitions.get(name);
      if (definition === undefined) {
        if (name === "help" || name === "h") return { kind: "help" };
        return { kind: "refused", name, reason: `flag provided but not defined: -${name}` };
      }
      if (definition.kind === "bool" || definition.kind === "ignored") {
        const reason = this.#assign(definition, value ?? "true");
        if (reason !== undefined)
          return {
            kind: "refused",
            name,
            reason: `invalid boolean value ${goQuote(value ?? "true")} for -${name}: ${reason}`,
          };
      } else {
        if (value === undefined && i < args.length) value = args[i++]!;
        if (value === undefined) return { kind: "refused", name, reason: `flag needs an argument: -${name}` };
        const reason = this.#assign(definition, value);
        if (reason !== undefined)
          return { kind: "refused", name, reason: `invalid value ${goQuote(value)} for flag -${name}: ${reason}` };
      }
      value ??= "true";
      const accumulates = definition.kind === "feature-gates" || definition.repeatable === true;
      if (!accumulates && (earlier.get(name) ?? value) !== value) this.overridden.add(name);
      earlier.set(name, value);
      this.#given.add(name);
    }
    return { kind: "ok", rest: args.slice(i) };
  }

  /** Sets a flag from text, such as an environment variable. Returns an error message, or undefined on success. */
  set(name: string, value: string): string | undefined {
    const reason = this.#assign(this.#definitions.get(name)!, value);
    if (reason === undefined) this.#given.add(name);
    return reason;
  }

  /** True if `text` parses to the flag's current value, as `1m` does for `60s`. */
  hasValue(name: string, text: string): boolean {
    const definition = this.#definitions.get(name)!;
    const other = new FlagSet([definition]);
    if (other.set(name, text) !== undefined) return false;
    if (definition.kind === "feature-gates") return other.gates(name).text() === this.gates(name).text();
    return isDeepStrictEqual(other.setting(definition), this.setting(definition));
  }

  /** Sets a flag to an already parsed value, without marking it as given. */
  put(name: string, value: FlagValue): void {
    this.#values.set(name, value);
  }

  /** True when the flag was given on the command line or by {@link set}. */
  given(name: string): boolean {
    return this.#given.has(name);
  }

  givenNames(): ReadonlySet<string> {
    return this.#given;
  }

  /** All flag names in alphabetical order, the order of Go's flag.VisitAll. */
  names(): string[] {
    return [...this.#definitions.keys()].sort();
  }

  text(name: string): string {
    return this.#values.get(name) as string;
  }

  bool(name: string): boolean {
    return this.#values.get(name) as boolean;
  }

  /** Returns the flag's value in the type of the option's configuration field. */
  setting({ name, kind }: Option): unknown {
    if (kind === "origins") return [...this.urls(name).texts];
    return kind === "urls" ? this.urls(name).urls : this.#values.get(name);
  }

  list(name: string): readonly string[] {
    return this.#values.get(name) as readonly string[];
  }

  urls(name: string): UrlsValue {
    return this.#values.get(name) as UrlsValue;
  }

  gates(name: string): FeatureGates {
    return this.#values.get(name) as FeatureGates;
  }

  #assign(definition: Option, text: string): string | undefined {
    const { name, kind } = definition;
    switch (kind) {
      case "string":
        this.#values.set(name, text);
        return undefined;
      case "bool": {
        const value = parseGoBool(text);
        if (value === undefined) return "parse error";
        this.#values.set(name, value);
        return undefined;
      }
      case "int":
      case "int64":
        return this.#assignInteger(name, inUnit(definition, text), { signed: true, bits: 64 });
      case "uint":
      case "uint64":
        return this.#assignInteger(name, inUnit(definition, text), { signed: false, bits: 64 });
      case "uint32": {
        const reason = this.#assignInteger(name, inUnit(definition, text), { signed: false, bits: 32 });
        if (reason === undefined) return undefined;
        // etcd implements uint32 flags itself, and reports strconv's full error instead of the flag package's "parse
        // error".
        const why = reason === "parse error" ? "invalid syntax" : reason;
        return `strconv.ParseUint: parsing ${goQuote(text)}: ${why}`;
      }
      case "duration": {
        const inGo = parseGoDuration(text);
        const parsed = inGo.ok ? inGo : parseLongDuration(text);
        if (!parsed.ok) return "parse error";
        this.#values.set(name, nsToMs(parsed.ns));
        return undefined;
      }
      case "size": {
        const parsed = parseSize(text);
        if (!parsed.ok) return parsed.reason;
        this.#values.set(name, parsed.bytes);
        return undefined;
      }
      case "urls":
      case "origins":
        return this.#assignUrls(definition, text);
      case "strings":
        this.#values.set(name, [...(definition.repeatable === true ? this.list(name) : []), ...text.split(",")]);
        return undefined;
      case "unique-strings":
        this.#values.set(name, [...new Set(text.split(","))].sort());
        return undefined;
      case "enum":
        if (!definition.values?.includes(text)) return "invalid value";
        this.#values.set(name, text);
        return undefined;
      case "enums": {
        const list = [...this.list(name)];
        for (const part of text.split(",")) {
          if (!definition.values?.includes(part)) return `invalid value ${goQuote(part)}`;
          list.push(part);
        }
        this.#values.set(name, list.sort());
        return undefined;
      }
      case "feature-gates":
        return this.gates(name).set(text);
      case "ignored":
        return undefined;
      default:
        return unreachable(kind);
    }
  }

  #assignInteger(
    name: string,
    text: string,
    type: { readonly signed: boolean; readonly bits: 32 | 64 },
  ): string | undefined {
    const parsed = parseGoInteger(text, type);
    if (!parsed.ok) return parsed.reason;
    this.#values.set(name, Number(parsed.value));
    return undefined;
  }

  #assignUrls(definition: Option, text: string): string | undefined {
    const old = this.urls(definition.name);
    if (old.texts.has(text)) return undefined;
    if (text === (definition.kind === "origins" ? "*" : "")) {
      // As in etcd, a special value ("" or "*") is added to the existing texts and leaves the URLs unchanged.
      this.#values.set(definition.name, { urls: old.urls, texts: new Set([...old.texts, text]) });
      return undefined;
    }
    if (definition.kind === "origins") {
      const origins = parseOrigins(text);
      if (!origins.ok) return origins.reason;
      this.#values.set(definition.name, { urls: [], texts: new Set(origins.texts) });
      return undefined;
    }
    const parsed = parseUrlList(splitUrls(text));
    if (!parsed.ok) return parsed.reason;
    const byText = new Map(parsed.urls.map((url) => [url.text, url]));
    this.#values.set(definition.name, { urls: [...byText.values()], texts: new Set(byText.keys()) });
    return undefined;
  }
}

function zeroOf(definition: Option): FlagValue {
  switch (definition.kind) {
    case "string":
    case "enum":
    case "ignored":
      return "";
    case "bool":
      return false;
    case "strings":
    case "unique-strings":
    case "enums":
      return [];
    case "urls":
    case "origins":
      return { urls: [], texts: new Set() };
    case "feature-gates":
      return new FeatureGates();
    case "int":
    case "int64":
    case "uint":
    case "uint32":
    case "uint64":
    case "size":
    case "duration":
      return 0;
    default:
      return unreachable(definition.kind);
  }
}
