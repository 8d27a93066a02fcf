/**
 * Hints for an unknown command or flag, which may be misspelled, a synonym, or belong to another parent command or
 * program.
 */
import { editDistance } from "../../base/text/closest-names.ts";
import type { Command } from "./command.ts";

const SYNONYMS: readonly (readonly string[])[] = [
  ["remove", "delete", "del", "rm", "revoke"],
  ["list", "ls", "get", "show"],
  ["add", "create", "grant", "new"],
  ["put", "set", "mk"],
  ["save", "backup", "create", "take"],
  ["status", "info", "verify"],
  ["disarm", "clear", "reset", "remove", "delete"],
  ["health", "cluster-health"],
  ["timetolive", "ttl"],
];
const SUGGESTIONS_MAX = 3;

/** Returns a hint for `typed`, which is not a subcommand of `parent`. */
export function commandHint(parent: Command, typed: string): string | undefined {
  const word = typed.toLowerCase();
  const names = parent.commands.filter((child) => child.available).map(({ name }) => name);
  const elsewhere = parent.program.relatedCommands ?? [];
  const everywhere = [...pathsBelow(parent.root), ...elsewhere];
  const synonyms = SYNONYMS.filter((group) => group.includes(word)).flat();
  const here = (found: readonly string[]): string[] => found.map((name) => `${parent.path} ${name}`);
  const named = (words: readonly string[]): string[] =>
    everywhere.filter((path) => words.includes(path.split(" ").at(-1)!));
  const candidates = [
    elsewhere.filter((path) => withoutProgram(path) === withoutProgram(`${parent.path} ${word}`)),
    here(names.filter((name) => synonyms.includes(name))),
    parent === parent.root ? named([word]) : [],
    here(nearest(word, names)),
    named([word]),
    named(synonyms),
  ].find((paths) => paths.length > 0);
  if (parent !== parent.root)
    return candidates === undefined ? `the subcommands are ${names.join(", ")}.` : didYouMean(candidates);
  // At the root, cobra's error message already has suggestions. Add a hint only if it offers something new.
  const offered = here(parent.suggestions(typed).match(/(?<=\t).+/g) ?? []);
  return candidates?.some((path) => !offered.includes(path)) === true ? didYouMean(candidates) : undefined;
}

/** Returns a hint for the first flag in `args` that `command` does not have. */
export function flagHint(command: Command, args: readonly string[]): string | undefined {
  const flags = command.flags();
  for (const arg of args) {
    const [, dashes, name] = /^(--?)(\w[^=]*)/.exec(arg) ?? [];
    if (name === undefined) continue;
    if ((dashes === "--" ? flags.lookup(name) : flags.lookupShorthand(name[0]!)) !== undefined) continue;
    const hints = command.program.flagHints;
    const known = hints?.get(`${command.path} --${name}`) ?? hints?.get(name);
    if (known !== undefined) return known;
    if (name === "version" && command === command.root) return didYouMean([`${command.path} version`]);
    const names = flags.sorted().map(({ spec }) => spec.name);
    const near = name.length > 1 ? nearest(name.toLowerCase().replaceAll("_", "-"), names) : [];
    return near.length === 0 ? undefined : didYouMean(near.map((each) => `--${each}`));
  }
  return undefined;
}

/**
 * Returns the names closest to `typed` by edit distance, among those that are similar, share a prefix or contain all
 * its words.
 */
function nearest(typed: string, names: readonly string[]): string[] {
  const words = typed.split("-");
  const similar = names
    .map((name) => ({ name, distance: name.startsWith(typed) ? 1 : editDistance(typed, name) }))
    .filter(
      ({ name, distance }) =>
        distance <= 2 || typed.startsWith(name) || words.every((word) => name.split("-").includes(word)),
    );
  const least = Math.min(...similar.map(({ distance }) => distance));
  return similar.filter(({ distance }) => distance === least).map(({ name }) => name);
}

function pathsBelow(command: Command): string[] {
  return command.commands.filter((child) => child.available).flatMap((child) => [child.path, ...pathsBelow(child)]);
}

function withoutProgram(path: string): string {
  return path.slice(path.indexOf(" "));
}

function didYouMean(candidates: readonly string[]): string {
  return `did you mean \`${candidates.slice(0, SUGGESTIONS_MAX).join("` or `")}\`?`;
}
