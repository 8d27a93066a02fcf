/** The mutation test of the Kubernetes decoder, for any set of valid values. */
import assert from "node:assert/strict";
import { parse } from "yaml";
import { valueText } from "../../src/apps/inspect/value-text.ts";
import { decodeValue, toJson } from "../../src/apps/kubernetes/index.ts";
import type { Prng } from "./prng.ts";

function mutated(random: Prng, value: Uint8Array): Uint8Array {
  // The first bytes name the format.
  const at = 4 + random.integer(value.length - 4);
  const [head, tail] = [value.subarray(0, at), value.subarray(at + 1)];
  return Buffer.concat(
    random.pick([
      [head],
      [head, tail],
      [head, random.bytes(1), tail],
      [head, Uint8Array.of(value[at]! ^ (1 << random.integer(8))), tail],
      [head, random.bytes(8), tail],
    ]),
  );
}

/** A mutant decodes or gets a note, never throws, prints no control character, and its YAML equals its JSON. */
export function checkMutations(random: Prng, values: readonly Uint8Array[], rounds: number): void {
  let decoded = 0;
  for (let round = 0; round < rounds; round++) {
    const value = decodeValue(mutated(random, random.pick(values)), { modRevision: 7 });
    const text = valueText(value, { showManagedFields: true });
    assert.doesNotMatch(text, /(?![\t\n])\p{Cc}/u);
    if (value.object === undefined) assert.match(value.notes[0] ?? "", /^not decoded: /);
    else {
      assert.deepEqual(JSON.parse(JSON.stringify(parse(text))), JSON.parse(toJson(value.object)));
      decoded++;
    }
  }
  assert.ok(decoded > 0 && decoded < rounds, `${decoded} of ${rounds} mutants decoded`);
}
