/**
 * Advice names a server option by its flag. A member with a configuration file ignores flags, and one with a variable
 * refuses that variable's flag. So the server's log and doctor's report pass their advice through `reworded()`, which
 * names each option as the member was given it.
 */
import { shellQuote } from "./shell-quote.ts";

/** How a member was configured. */
export interface SettingsForm {
  /** The form of most options, and so the form for one that is not set yet. */
  readonly usual: "flags" | "variables" | "file";
  /** Of the file; empty if there is none, or it is unknown. */
  readonly path: string;
  /** The options that were given as variables among flags, or as flags among variables. */
  readonly exceptions: readonly string[];
}

export interface OptionNames {
  /** The dotted path in a file; undefined if a file cannot set the option. */
  readonly key: string | undefined;
  readonly variable: string;
  readonly isSwitch: boolean;
}

/** By the flag's name, without dashes. */
export type ServerOptions = ReadonlyMap<string, OptionNames>;

export interface Wording {
  readonly form: SettingsForm;
  readonly options: ServerOptions;
}

export const FLAGS_FORM: SettingsForm = { usual: "flags", path: "", exceptions: [] };

/** For a tool that prints flags, and cannot know how the member is configured. */
export const OTHER_FORMS_NOTE: string =
  "A member with a configuration file ignores flags: write each --KEY=VALUE as `KEY: VALUE` in that file. " +
  "If it has ETCD_ variables, change those.";

/** A value ends before the punctuation of its sentence. A flag with special characters is quoted as a whole. */
const FLAG = /'--[a-z][\w-]*=[^']*'|--[a-z][a-z\d-]*(?:\*|=(?:[^\s`]*[^\s`.,;:)])?)?/.source;
const FLAGS = `(?:etcd )?(?:${FLAG})(?: (?:${FLAG}))*`;
/** Commands of the tools have flags of the same names. They end at a backquote, or with their clause. */
const TOOL_COMMAND = /`etcd[cu]tl [^`]*`|\betcd[cu]tl (?:'[^']*'|\\.|(?![.,;:] [^-])[^`'\\\n])*/.source;
const QUOTATION = /"(?:[^"\\]|\\.)*"/.source;
const PARTS = new RegExp(
  `${TOOL_COMMAND}|${QUOTATION}|\`(${FLAGS})\`|\`[^\`]*\`|(?<![^\\s(])(?:(${FLAGS})|flag(s?)(?![^\\s.,:;]))`,
  "g",
);
/** After these words, a switch without a value is to be turned on. */
const TURNS_ON = /\b(add|with|set|and|or) $/i;

export function isAllFlags({ usual, exceptions }: SettingsForm): boolean {
  return usual === "flags" && exceptions.length === 0;
}

/** The option's flag, variable or key. */
export function optionName(name: string, wording: Wording): string {
  return targetOf(name, wording) ?? `--${name}`;
}

/** Leaves alone quotations, commands of other programs, and flags that are not the server's. */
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

/** Splits the flags of an `etcd` command into those that stay, and lines for the member's file or environment. */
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
  // A file does not read dotted keys.
  const [key, ...sections] = target.split(".").reverse();
  return [`${key}: ${yaml(value)}`, ...sections].map((each) => `\`${each}\``).join(" under ");
}

/** For `--backup-*`. */
function familyMention(prefix: string, { form, options }: Wording): string | undefined {
  const member = [...options].find(([name]) => name.startsWith(prefix));
  if (member === undefined || form.usual === "flags") return undefined;
  const [name, { key = name, variable }] = member;
  const whole = form.usual === "file" ? key : variable;
  return `\`${whole.slice(0, prefix.length - name.length)}*\``;
}

/** The key or the variable; undefined if the flag is right. */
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
