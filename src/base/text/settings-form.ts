/**
 * Rewrites advice that mentions server flags to match how a member is configured. A member with a configuration file
 * ignores flags, and a member with an environment variable rejects the corresponding flag. So log messages and `etcdctl
 * doctor` pass their advice through `reworded()`, which replaces each flag with the member's variable or configuration
 * key.
 */
import { shellQuote } from "./shell-quote.ts";

/** How a member was configured. */
export interface SettingsForm {
  /** How most options were set. Advice uses this form for an option that is not set yet. */
  readonly usual: "flags" | "variables" | "file";
  /** The path of the configuration file. Empty if there is none, or if it is unknown. */
  readonly path: string;
  /** The options that were set as environment variables although most are flags, or the other way round. */
  readonly exceptions: readonly string[];
}

export interface OptionNames {
  /** The option's dotted key in a configuration file. Undefined if a file cannot set the option. */
  readonly key: string | undefined;
  readonly variable: string;
  readonly isSwitch: boolean;
}

/** The server's options, keyed by flag name without the leading dashes. */
export type ServerOptions = ReadonlyMap<string, OptionNames>;

export interface Wording {
  readonly form: SettingsForm;
  readonly options: ServerOptions;
}

export const FLAGS_FORM: SettingsForm = { usual: "flags", path: "", exceptions: [] };

/** A note for tools that print flags without knowing how the member is configured. */
export const OTHER_FORMS_NOTE: string =
  "A member with a configuration file ignores flags: write each --KEY=VALUE as `KEY: VALUE` in that file. " +
  "If it has ETCD_ variables, change those.";

/**
 * Matches a flag in a sentence. Its value excludes trailing punctuation. A flag with special characters is quoted as a
 * whole.
 */
const FLAG = /'--[a-z][\w-]*=[^']*'|--[a-z][a-z\d-]*(?:\*|=(?:[^\s`]*[^\s`.,;:)])?)?/.source;
const FLAGS = `(?:etcd )?(?:${FLAG})(?: (?:${FLAG}))*`;
/**
 * Matches an etcdctl or etcdutl command, which must stay unchanged although its flags may have the same names as the
 * server's. A command extends to a backquote or to the end of its clause.
 */
const TOOL_COMMAND = /`etcd[cu]tl [^`]*`|\betcd[cu]tl (?:'[^']*'|\\.|(?![.,;:] [^-])[^`'\\\n])*/.source;
const QUOTATION = /"(?:[^"\\]|\\.)*"/.source;
const PARTS = new RegExp(
  `${TOOL_COMMAND}|${QUOTATION}|\`(${FLAGS})\`|\`[^\`]*\`|(?<![^\\s(])(?:(${FLAGS})|flag(s?)(?![^\\s.,:;]))`,
  "g",
);
/** After these words, a boolean flag without a value means that the option should be set to true. */
const TURNS_ON = /\b(add|with|set|and|or) $/i;

export function isAllFlags({ usual, exceptions }: SettingsForm): boolean {
  return usual === "flags" && exceptions.length === 0;
}

/** Returns the name by which this member sets an option: its flag, environment variable or configuration key. */
export function optionName(name: string, wording: Wording): string {
  return targetOf(name, wording) ?? `--${name}`;
}

/**
 * Replaces the server flags in `text` with the member's variables or configuration keys. Quotations, other programs'
 * commands and unknown flags stay unchanged.
 */
export function reworded(text: string, wording: Wording): string {
  if (isAllFlags(wording.form)) return text;
  return text.replace(PARTS, (part, quoted?: string, bare?: string, plural?: string, at: number = 0) => {
    if (plural !== undefined) return wording.form.usual === "flags" ? part : `setting${plural}`;
    const flags = (quoted ?? bare)?.match(new RegExp(FLAG, "g")) ?? [];
    const isSet = quoted !== undefined || flags.length > 1 || TURNS_ON.test(text.slice(0, at));
    const names = flags.map((flag) => mention(flag.replace(/^'(.*)'$/, "$1"), isSet, wording));
    if (names.every((name) => name === undefined)) return part;
    return names.map((name, index) => name ?? flags[index]).join(" and ");
  });
}

/**
 * Splits the flags of an `etcd` command into those that remain flags, and lines for the member's configuration file or
 * environment.
 */
export function settingLines(flags: readonly string[], wording: Wording): { flags: string[]; lines: string[] } {
  const kept: string[] = [];
  const lines: string[] = [];
  for (const flag of flags) {
    const { name, value = "true" } = parsedFlag(flag);
    const target = targetOf(name, wording);
    if (target === undefined) kept.push(flag);
    else if (wording.form.usual !== "file") lines.push(assignment(target, value));
    else {
      const path = target.split(".");
      const nested = path.map((key, depth) => `${"  ".repeat(depth)}${key}:`);
      lines.push(...nested.slice(0, -1).filter((line) => !lines.includes(line)), `${nested.at(-1)} ${yaml(value)}`);
    }
  }
  return { flags: kept, lines };
}

function mention(flag: string, isSet: boolean, wording: Wording): string | undefined {
  if (flag.endsWith("*")) return familyMention(flag.slice(2, -1), wording);
  const { name, value: given } = parsedFlag(flag);
  const target = targetOf(name, wording);
  if (target === undefined) return undefined;
  const value = given ?? (isSet && wording.options.get(name)!.isSwitch ? "true" : undefined);
  if (value === undefined) return `\`${target}\``;
  if (wording.form.usual !== "file") return `\`${assignment(target, value)}\``;
  // The configuration file does not accept dotted keys, so describe the nesting in words.
  const [key, ...sections] = target.split(".").reverse();
  return [`${key}: ${yaml(value)}`, ...sections].map((each) => `\`${each}\``).join(" under ");
}

/** Rewords a wildcard for a group of flags, such as `--backup-*`. */
function familyMention(prefix: string, { form, options }: Wording): string | undefined {
  const member = [...options].find(([name]) => name.startsWith(prefix));
  if (member === undefined || form.usual === "flags") return undefined;
  const [name, { key = name, variable }] = member;
  const whole = form.usual === "file" ? key : variable;
  return `\`${whole.slice(0, prefix.length - name.length)}*\``;
}

/**
 * Returns the configuration key or environment variable to use instead of a flag, or undefined if the flag should stay.
 */
function targetOf(name: string, { form, options }: Wording): string | undefined {
  const option = options.get(name);
  if (form.usual === "file") return option?.key;
  return (form.usual === "variables") === form.exceptions.includes(name) ? undefined : option?.variable;
}

function parsedFlag(flag: string): { name: string; value: string | undefined } {
  const [, name = "", value] = /^--([^=]+)(?:=(.*))?$/s.exec(flag) ?? [];
  return { name, value };
}

function assignment(variable: string, value: string): string {
  return `${variable}=${shellQuote(value)}`;
}

function yaml(value: string): string {
  return /^[\w/][\w@%+=:,./-]*(?<!:)$/.test(value) && !/^null$/i.test(value) ? value : JSON.stringify(value);
}
