/** Validation cases that etcd's recorded output (test/cli/flag-golden.test.ts) does not cover. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FlagSet } from "../flags/flag-set.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import { draftFromFlags } from "./config-draft.ts";
import { validateDraft } from "./validate.ts";

function refusal(arg: string): string | undefined {
  const flags = new FlagSet(SERVER_FLAGS);
  flags.parse([arg]);
  const { result } = validateDraft(draftFromFlags(flags), {
    level: "info",
    format: "json",
    outputs: [],
    rotation: undefined,
  });
  return result.ok ? undefined : result.reason;
}

test("a directory name that is not UTF-8 is rejected, because the member would start empty in another directory", () => {
  for (const flag of ["--data-dir", "--wal-dir"]) {
    assert.equal(refusal(`${flag}=/srv/Müller und Söhne`), undefined);
    assert.match(refusal(`${flag}=/srv/M\ufffdller`)!, new RegExp(`^${flag} .* is not UTF-8`));
  }
});
