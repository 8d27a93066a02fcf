import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import fc from "../../../test/support/fast-check.ts";
import { jsonValue, message, protobufValue } from "../../../test/support/kubernetes-values.ts";
import { Prng } from "../../../test/support/prng.ts";
import { checkMutations } from "../../../test/support/value-mutations.ts";
import { isJsonObject } from "../../base/text/big-json.ts";
import { listAt, valueAt } from "./document.ts";
import { DECODE_LIMITS, type Document, decodeValue, parseObjectKey, toJson, toYaml } from "./index.ts";

const POD = { apiVersion: "v1", kind: "Pod" };
const UNKNOWN = { apiVersion: "example.com/v1", kind: "Cake" };
const DEPLOYMENT = protobufValue(
  { apiVersion: "apps/v1", kind: "Deployment" },
  message({
    1: message({
      1: "web",
      2: "",
      7: 2n ** 60n + 1n,
      8: message({ 1: 86_400 }),
      11: message({ 1: "__proto__", 2: "on" }),
    }),
    2: message({ 1: 0, 5: 0 }),
  }),
);
/** The CBOR encoding of {"a": "b", "c": the bytes 01 02, "d": [1.5, null]}. */
const CBOR = Buffer.from("d9d9f7a3416141624163d6420102416482f93e00f6", "hex");

test("omitempty drops zero scalars, keeps pointers to zero and structs, and int64 stays exact", () => {
  assert.deepEqual(decodeValue(DEPLOYMENT, { modRevision: 9 }).object, {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: {
      name: "web",
      generation: 2n ** 60n + 1n,
      creationTimestamp: "1970-01-02T00:00:00Z",
      labels: { ["__proto__"]: "on" },
      resourceVersion: "9",
    },
    spec: { replicas: 0, selector: null, strategy: {}, template: { metadata: {}, spec: { containers: null } } },
    status: {},
  });
});

test("unknown kinds and fields are shown by field number, also in an inlined message", () => {
  const cake = decodeValue(
    protobufValue(UNKNOWN, message({ 1: message({ 1: "x" }), 2: [1, -2], 3: Uint8Array.of(255) })),
  );
  assert.deepEqual(cake.object, { ...UNKNOWN, "#1": { "#1": "x" }, "#2": [1, -2], "#3": { base64: "/w==" } });
  const pod = decodeValue(
    protobufValue(POD, message({ 2: message({ 1: message({ 1: "v", 2: message({ 99: "inner" }), 99: "outer" }) }) })),
  );
  assert.deepEqual(listAt(pod.object, "spec", "volumes"), [{ name: "v", "#2.99": "inner", "#99": "outer" }]);
  assert.deepEqual(pod.notes, ["unknown fields are shown by number"]);
});

test("decodeValue() distinguishes CBOR, JSON, encrypted, text and binary values", () => {
  assert.deepEqual(decodeValue(CBOR), { format: "cbor", object: { a: "b", c: "AQI=", d: [1.5, null] }, notes: [] });
  assert.equal(valueAt(decodeValue(Buffer.from('{"n":9007199254740993}')).object, "n"), 9007199254740993n);
  assert.deepEqual(decodeValue(Buffer.from("k8s:enc:kms:v2:vault:\0:")), {
    format: "encrypted",
    provider: "kms:v2",
    keyName: "vault",
    notes: [],
  });
  assert.deepEqual(decodeValue(Buffer.from("héllo")), { format: "text", text: "héllo", notes: [] });
  assert.deepEqual(decodeValue(Uint8Array.of(255, 0)), { format: "binary", hex: "ff00", notes: [] });
});

test("a value that is damaged or exceeds a limit is returned with a note", () => {
  const nested = Array.from({ length: 200 }).reduce<Buffer>((inner) => message({ 2: inner }), message({ 1: 1 }));
  const cases: [Uint8Array, RegExp][] = [
    [DEPLOYMENT.subarray(0, 40), /invalid protobuf/],
    [Buffer.alloc(DECODE_LIMITS.bytes + 1, "{"), /exceed the limit/],
    [protobufValue(UNKNOWN, nested), /nested deeper/],
    [Buffer.from(`{"a":${"[".repeat(200)}${"]".repeat(200)}}`), /nested deeper/],
    [Buffer.from(`d9d9f7${"81".repeat(100_000)}00`, "hex"), /nested deeper/],
    [protobufValue(UNKNOWN, Buffer.alloc(2 * DECODE_LIMITS.items, 8)), /more than 500000 items/],
    [Buffer.from('{"a":1e999}'), /not decoded/],
  ];
  for (const [bytes, note] of cases) assert.match(decodeValue(bytes).notes.join(), note);
});

test("JSON and YAML output has sorted fields, exact integers and no control characters", () => {
  const document = { z: ["on", "<\u009b"], 9: 2n ** 60n, 10: {} };
  assert.equal(toYaml(document), '"10": {}\n"9": 1152921504606846976\nz:\n- "on"\n- "<\\u009b"\n');
  assert.equal(
    toJson(document),
    '{\n    "10": {},\n    "9": 1152921504606846976,\n    "z": [\n        "on",\n        "\\u003c\\u009b"\n    ]\n}\n',
  );
});

test("toYaml() and toJson() lay out any document as the libraries do", async () => {
  const words = ["a", "e1", "E-2", "Null", "a b", "a: b", "a\nb", "a\n\n  b\n\n", "#", "", "k".repeat(1025), "x/y.z-"];
  const word = fc.constantFrom(...words);
  const { value } = fc.letrec<{ value: Document }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(word, fc.constantFrom(null, true, 1.5, -3, 1e21)),
      fc.array(tie("value"), { maxLength: 3 }),
      fc.dictionary(word, tie("value"), { maxKeys: 3, noNullPrototype: true }),
    ),
  }));
  const options = { compat: "yaml-1.1", sortMapEntries: true, indentSeq: false, lineWidth: 0 } as const;
  const sorted = (_: string, item: Document): unknown =>
    isJsonObject(item) ? Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1))) : item;
  await fc.assert(
    fc.property(value, (document) => {
      assert.equal(toYaml(document), stringify(document, { ...options, doubleQuotedAsJSON: true }));
      assert.equal(toJson(document), `${JSON.stringify(document, sorted, 4)}\n`);
    }),
    { numRuns: 500 },
  );
});

test("YAML quotes the strings that kubectl would read as another type, and leaves quantities bare", () => {
  const numbers = "0777 0X1F 0B1 0b-1 0O7 1e3 1e7_ 1_000 +.5 12:30 123456789012345678901234567890".split(" ");
  for (const text of [...numbers, "2026-1-2", "2026-01-02T3:4:5Z", "y", "Off", "~", "="])
    assert.equal(toYaml([text]), `- "${text}"\n`);
  for (const text of ["500m", "1Gi", "10.0.0.7", "1.2.3"]) assert.equal(toYaml([text]), `- ${text}\n`);
  assert.equal(toYaml(["a\ufeff\uffff"]), '- "a\\ufeff\\uffff"\n');
});

test("parseObjectKey() extracts the resource, namespace and name", () => {
  const parts = (key: string): unknown => {
    const path = parseObjectKey(key);
    return path && [path.resource, path.namespace, path.name];
  };
  assert.deepEqual(parts("/registry/minions/a.b"), ["nodes", undefined, "a.b"]);
  assert.deepEqual(parts("/kubernetes.io/services/specs/shop/web"), ["services", "shop", "web"]);
  assert.deepEqual(parts("/registry/example.com/cakes/shop"), ["cakes.example.com", undefined, "shop"]);
  assert.equal(parts("/registry/health"), undefined);
});

const seed = Number(process.env["SEED"] ?? 1);
test(`mutated values decode or get a note (SEED=${seed})`, () => {
  checkMutations(new Prng(seed), [DEPLOYMENT, CBOR, Buffer.from(jsonValue("Cake/a", {}, { n: [1, 2.5] }))], 2000);
});

test("an empty field that Kubernetes has removed is omitted, but an empty newer field is kept", () => {
  const metadata = (fields: Record<number, string | number>): unknown => {
    const value = protobufValue(
      { apiVersion: "v1", kind: "ConfigMap" },
      message({ 1: message({ 1: "a", ...fields }) }),
    );
    return (decodeValue(value).object as Record<string, unknown>)["metadata"];
  };
  assert.deepEqual(metadata({ 15: "" }), { name: "a" });
  assert.deepEqual(metadata({ 15: "east", 99: 0 }), { name: "a", "#15": "east", "#99": 0 });
});
