/**
 * Scripts and alerts match etcd's log messages, so none that we share with etcd may be reworded.
 * `test/real/log-lines.test.ts` checks the list against etcd's programs.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../support/repository.ts";

const SOURCES = join(repository, "src");

test("every log message that we share with etcd is still in the sources, word for word", () => {
  const sources = readdirSync(SOURCES, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.endsWith(".test.ts"))
    .map((path) => readFileSync(join(SOURCES, path), "utf8"));
  const literals = new Set(sources.flatMap((source) => source.match(/"(?:[^"\\\n]|\\.)*"/g) ?? []));
  const messages = readFileSync(new URL("../golden/etcd-log-messages.txt", import.meta.url), "utf8").match(/.+/g)!;
  assert.deepEqual(
    messages.filter((message) => !literals.has(`"${message}"`)),
    [],
  );
});
