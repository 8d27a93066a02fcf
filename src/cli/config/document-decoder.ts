/**
 * Extracts the settings from a parsed configuration file. A value that etcd accepts has the same meaning here.
 * DIVERGES: any other value is parsed as the flag of the same name would parse it, and unknown keys are reported.
 */
import { nsToMs } from "../../base/go/go-duration.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import type { OptionKind } from "../../etcd/member/config/options/option.ts";
import type { TableOption } from "../../etcd/member/config/options/option-table.ts";
import { expectedValue } from "../flags/flag-hints.ts";
import { FlagSet } from "../flags/flag-set.ts";
import { isSection, optionAt, unknownKeyReason } from "./config-file-keys.ts";
import { notRead, type SettingWarning } from "./setting-warnings.ts";

export type DocumentValue = string | boolean | number | readonly string[];
type DocumentMap = Readonly<Record<string, unknown>>;

const LIST_KINDS: readonly OptionKind[] = ["strings", "unique-strings"];
/** Option kinds whose values are kept as one comma-separated string and parsed later. */
const JOINED_KINDS: readonly OptionKind[] = ["urls", "origins", "feature-gates"];
const STRING_KINDS: readonly OptionKind[] = ["string", "enum", "enums", ...JOINED_KINDS];

export class DocumentDecoder {
  /** The decoded values, by option name. */
  readonly values: Map<string, DocumentValue> = new Map();
  readonly warnings: SettingWarning[] = [];
  readonly errors: string[] = [];

  /**
   * Decodes one section of the file. `written` is `map` with each scalar as the user typed it, so that `name: 007`
   * keeps its zeros.
   */
  decode(map: DocumentMap, written: DocumentMap, section: string = ""): void {
    // etcd reads the keys in sorted order, which decides the winner if a file has both `Name` and `name`.
    for (const key of Object.keys(map).sort()) {
      const path = section + key;
      const option = optionAt(path);
      const value = map[key];
      if (key.includes(".") || (option === undefined && !isSection(path)))
        this.warnings.push(notRead(path, unknownKeyReason(section, key), value));
      else if (value === null || value === undefined) continue;
      else if (option !== undefined) this.#assign(option, path, { value, written: written[key] });
      else if (isMap(value)) this.decode(value, written[key] as DocumentMap, `${path}.`);
      else this.errors.push(`${path}: expected a section with indented keys`);
    }
  }

  #assign(option: TableOption, path: string, given: { value: unknown; written: unknown }): void {
    const { written } = given;
    const value = Array.isArray(written) ? listValue(option, written) : scalarValue(option, given);
    if (value === undefined && option.name === "log-rotation-config-json" && isMap(given.value)) {
      const json = JSON.stringify(given.value, (_key, each: unknown) =>
        typeof each === "bigint" ? Number(each) : each,
      );
      const quoted = `'${json.replaceAll("'", "''")}'`;
      this.errors.push(`${path}: expected JSON in quotes, not a section. Write ${path}: ${quoted}`);
      return;
    }
    if (value === undefined) {
      this.errors.push(`${path}: expected ${expectedValue(option)}, not ${described(option, written)}`);
      return;
    }
    this.values.set(option.name, value);
    if (option.kind === "duration" && /^[1-9]\d{0,5}$/.test(String(written))) {
      const message = `${path}: ${String(written)} is read as nanoseconds; add a unit such as ms or s`;
      this.warnings.push({ setting: path, message });
    }
  }
}

function listValue({ kind, name }: TableOption, written: readonly unknown[]): DocumentValue | undefined {
  const items = written.map((item) => item ?? "");
  if (!items.every((item) => typeof item === "string")) return undefined;
  if (LIST_KINDS.includes(kind)) return items;
  return JOINED_KINDS.includes(kind) || name === "initial-cluster" ? items.join(",") : undefined;
}

function scalarValue(option: TableOption, given: { value: unknown; written: unknown }): DocumentValue | undefined {
  const { kind } = option;
  const { value, written } = given;
  if (typeof written !== "string") return undefined;
  if (STRING_KINDS.includes(kind)) return written;
  if (LIST_KINDS.includes(kind)) return written === "" ? [] : written.split(",");
  const text = String(value).trim();
  if (kind === "bool" && /^(yes|on|no|off)$/i.test(text)) return /^(yes|on)$/i.test(text);
  if (kind === "duration" && !option.isOwn && /^-?\d+$/.test(text))
    return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? nsToMs(BigInt(text)) : undefined;
  const flag = new FlagSet([option]);
  return flag.set(option.name, text) === undefined ? (flag.setting(option) as DocumentValue) : undefined;
}

function described({ secret }: TableOption, written: unknown): string {
  if (typeof written === "string") return secret ? "this value" : goQuote(written);
  return Array.isArray(written) ? "this list" : "a section";
}

export function isMap(value: unknown): value is DocumentMap {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
