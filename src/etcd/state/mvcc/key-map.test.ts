import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { KeyMap, shardOf } from "./key-map.ts";

test("a KeyMap has the same contents as a Map", async () => {
  const changes = fc.array(fc.record({ key: fc.nat(230), value: fc.option(fc.nat()) }), {
    maxLength: 500,
    size: "medium",
  });
  await fc.assert(
    fc.property(changes, (all) => {
      const [map, twin] = [new KeyMap<number>(), new Map<string, number>()];
      for (const { key, value } of all) {
        const name = `/key/${key}`.padStart(key <= 200 ? 0 : 20_000);
        assert.equal(map.get(name), twin.get(name));
        for (const each of [map, twin]) {
          if (value === null) each.delete(name);
          else each.set(name, value);
        }
        assert.equal(map.size, twin.size);
      }
      assert.deepEqual(new Map(map.entries()), twin);
    }),
  );
});

test("keys are spread evenly over the shards, wherever they differ", () => {
  const shapes = ["#", "/pods/web-#", "/services/#/status", `#${"\0".repeat(13)}`, `${"p".repeat(2000)}#/status`];
  for (const shape of shapes) {
    const sizes = new Map<number, number>();
    for (let i = 0; i < 6400; i++) {
      const shard = shardOf(shape.replace("#", String(i)));
      sizes.set(shard, (sizes.get(shard) ?? 0) + 1);
    }
    assert.ok(Math.max(...sizes.values()) < 200, shape.slice(-30));
  }
});
