/**
 * Every command that we print for users to paste is built here, and marked as reading or changing.
 *
 *     reading`etcdutl backup list ${url}`
 *     changing`${etcdctl(endpoint)} member update ${id} --peer-urls=PEER_URL`
 *
 * White space in the template separates words. An inserted string stays inside its word whatever it contains, and an
 * inserted array gives one word for each element. Words in capitals are placeholders. A changing command deletes or
 * overwrites no more than the text beside it names, also when its placeholders are left as they are.
 */
import { assert } from "../assert.ts";
import { shellCommand } from "./shell-quote.ts";

/** `changing`: it writes to a cluster, a backup or a file, or starts a member. */
export type CommandEffect = "reading" | "changing";

/** Unquoted words. Print them with `shellCommand()`, `wrappedCommand()` or `inlineCommand()`. */
export type PrintedCommand = readonly string[] & { readonly effect: CommandEffect };

type Inserted = string | number | bigint | readonly string[];

export function reading(template: TemplateStringsArray, ...values: readonly Inserted[]): PrintedCommand {
  return build("reading", template, values);
}

export function changing(template: TemplateStringsArray, ...values: readonly Inserted[]): PrintedCommand {
  return build("changing", template, values);
}

/** In backquotes, for use in a sentence. */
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
