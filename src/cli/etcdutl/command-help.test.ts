import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdutl } from "../../../test/support/etcdutl.ts";
import { parsedPath, wordsOf } from "../../../test/support/printed-commands.ts";

const RESTORES = ["etcdutl backup restore", "etcdutl snapshot restore", "etcdutl recover"];

/** Returns the help text of a command and, recursively, of its subcommands. */
async function* helps(words: readonly string[]): AsyncGenerator<{ readonly path: string; readonly help: string }> {
  const { stdout: help } = await etcdutl(...words, "--help");
  yield { path: ["etcdutl", ...words].join(" "), help };
  for (const [, list] of help.matchAll(/ [Cc]ommands:((?:\n {2}.*)+)/g))
    for (const name of list!.match(/(?<=\n {2})\S+/g)!) if (name !== "help") yield* helps([...words, name]);
}

test("every command's help has a description, and examples that parse as that command", async () => {
  const paths: string[] = [];
  for await (const { path, help } of helps([])) {
    paths.push(path);
    assert.match(help, /^(?!URL is)[A-Z][a-z]+s,? [\s\S]+\n\nUsage:/, path);
    const lines = /\nExamples:((?:\n {2}.*)+)/.exec(help)?.[1]?.match(/(?<=\n {2})[^#\n>][^\n>]*/g) ?? [];
    assert.ok(lines.length > 0, `${path} has no example`);
    for (const line of lines) assert.ok(parsedPath(wordsOf(line))?.startsWith(path), line);
    if (RESTORES.includes(path)) assert.match(lines[0]!, / --member /);
  }
  assert.deepEqual(
    [...RESTORES, "etcdutl defrag", "etcdutl backup prune"].filter((path) => !paths.includes(path)),
    [],
  );
});
