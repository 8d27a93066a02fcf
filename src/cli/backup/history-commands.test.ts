import assert from "node:assert/strict";
import { test } from "node:test";
import { Flag, type FlagKind, FlagSet } from "../cobra/flag-set.ts";
import { flagWord } from "./history-commands.ts";

const SAMPLES: Record<FlagKind, readonly string[]> = {
  bool: ["true", "false"],
  string: ["", "-a b=c"],
  int: ["-1", "010"],
  int32: ["0x10"],
  int64: ["9223372036854775807"],
  uint: ["0"],
  uint32: ["7"],
  uint64: ["18446744073709551615"],
  duration: ["0", "1.5h", "10us"],
  longDuration: ["0", "1m", "7d", "1.5d"],
  size: ["0", "8GiB"],
  stringSlice: ["", '""', 'a,"b,c","d""e",'],
};

test("flagWord() formats a flag of each kind so that it parses back to the user's value", () => {
  for (const [kind, texts] of Object.entries(SAMPLES) as [FlagKind, string[]][]) {
    const parsed = (word: string): Flag => {
      const flag = new Flag({ name: "x", kind, default: "", usage: "" });
      assert.deepEqual(new FlagSet([flag]).parse([word]), { ok: true, args: [] });
      return flag;
    };
    for (const given of texts.map((text) => parsed(`--x=${text}`)))
      assert.deepEqual(parsed(flagWord(given)).value, given.value);
  }
});
