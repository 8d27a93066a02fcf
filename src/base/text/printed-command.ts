/**
 * Builds the shell commands that are printed for users to paste. Each is tagged as `reading` (read-only) or `changing`.
 *
 *     reading`etcdutl backup list ${url}`
 *     changing`${etcdctl(endpoint)} member update ${id} --peer-urls=PEER_URL`
 *
 * Whitespace in the template separates words. An interpolated string stays inside its word whatever it contains, and an
 * interpolated array adds one word per element. Words in capitals are placeholders. A changing command must not delete
 * or overwrite more than the accompanying text says, even if it is run with its placeholders unchanged.
 */
import { assert } from "../assert.ts";
import { shellCommand } from "./shell-quote.ts";

/** `changing` means that the command writes to a cluster, a backup or a file, or starts a member. */
export type CommandEffect = "reading" | "changing";

/** The unquoted words of a command. Print them with `shellCommand()`, `wrappedCommand()` or `inlineCommand()`. */
export type PrintedCommand = readonly string[] & { readonly effect: CommandEffect };

type Inserted = string | number | bigint | readonly string[];

export function reading(template: TemplateStringsArray, ...values: readonly Inserted[]): PrintedCommand {
  return build("reading", template, values);
}

export function changing(template: TemplateStringsArray, ...values: readonly Inserted[]): PrintedCommand {
  return build("changing", template, values);
}

/** Formats a command in backquotes, for use in a sentence. */
export function inlineCommand(command: PrintedCommand): string {
  return `\`${shellCommand(command)}\``;
}

function build(effect: CommandEffect, template: readonly string[], values: readonly Inserted[]): PrintedCommand {
  const words: string[] = [];
  let isInWord = false;
  const append = (text: string): void => {
    words.push(isInWord ? words.pop() + text : text);
    isInWord = true;
  };
  template.forEach((literal, at) => {
    for (const part of literal.match(/\s+|\S+/g) ?? []) {
      if (part.trim() === "") isInWord = false;
      else append(part);
    }
    const value = values[at];
    if (typeof value === "object") {
      assert(!isInWord && !/^\S/.test(template[at + 1]!), "an array in a command stands between spaces");
      words.push(...value);
    } else if (value !== undefined) append(String(value));
  });
  return Object.defineProperty(words, "effect", { value: effect }) as string[] & PrintedCommand;
}
