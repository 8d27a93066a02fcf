import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { repository } from "../../../../test/support/repository.ts";
import { collect } from "../../../../test/support/source-contract.ts";
import { utf8 } from "../../../base/bytes.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import type { Chunks } from "./file-text.ts";
import { ImportFile, type ImportFileOptions } from "./import-file.ts";

const fixture = (extension: string): string =>
  readFileSync(join(repository, `test/golden/export/version-1.${extension}`), "utf8");
const JSONL = fixture("jsonl");
const YAML = fixture("yaml");
const KEYS = {
  "/config/app": '{"rate":1.10,"city":"Zürich"}',
  "/config/icon": "\0\udcff",
  "/config/leader": "node-1",
  "/config/motd": "Hello\nworld\n",
};
const A = '{"key":"a","value":"1"}\n';

async function read(input: string | Chunks, options?: ImportFileOptions): Promise<Record<string, string>> {
  const file = await ImportFile.read(typeof input === "string" ? [utf8(input)] : input, options);
  const batches = await withClosing(file, () => collect(file.batches()));
  return Object.fromEntries(batches.flat().map(({ key, value }) => [rawText(key), rawText(value)]));
}

test("an import file is read in any supported encoding and line ending, wherever its chunks are split", async () => {
  const records: unknown[] = JSONL.trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const layouts = [
    JSONL.trim(),
    `\n${JSONL.replaceAll("\n", " \n\n")}`,
    JSON.stringify(records, null, 2),
    `# note\n---\n${YAML.replace(/^-/gm, "\n-")}`,
  ];
  for (const text of layouts.flatMap((each) => [each, `\ufeff${each.replaceAll("\n", "\r\n")}`])) {
    const utf16 = Buffer.from(text.replace(/^\ufeff?/, "\ufeff"), "utf16le");
    for (const bytes of [utf8(text), utf16, Buffer.from(utf16).swap16()]) {
      assert.deepEqual(await read([bytes]), KEYS);
      assert.deepEqual(await read(Array.from(bytes, (byte) => Uint8Array.of(byte))), KEYS);
    }
  }
});

const RESPONSE = {
  header: { revision: 3 },
  kvs: [
    { key: "YQ==", mod_revision: 2, value: "MQ==" },
    { key: "Yg==", mod_revision: 3 },
  ],
  count: 2,
};

test("the output of get -w json can be imported, also after processing with jq", async () => {
  for (const text of [JSON.stringify(RESPONSE), JSON.stringify(RESPONSE, null, 2), JSON.stringify(RESPONSE.kvs)])
    assert.deepEqual(await read(text), { a: "1", b: "" });
});

test("a file that is truncated at any byte is rejected", async () => {
  for (const bytes of [JSONL, YAML, JSON.stringify(RESPONSE)].map((text) => utf8(text.trim()))) {
    for (let length = 0; length < bytes.length; length++)
      await assert.rejects(read([bytes.subarray(0, length)]), { name: "ToolError" }, `at ${length}`);
  }
});

test("YAML values stay as they were typed", async () => {
  assert.deepEqual(await read("  - key: a\n    value: 1.10\n  - {key: b, value: no}"), { a: "1.10", b: "no" });
});

test("an error in an import file names its line", async () => {
  const cases: [string | Chunks, RegExp][] = [
    [`${A}\n{"key":"b","value":1}`, /line 3: "value" must be a string/],
    [`${A}{"key":"b"}`, /line 2: .*no "value"/],
    [`${A}{"key":"b","vaule":""}`, /line 2: unknown field "vaule"/],
    [`${A}{"key":"b","value":"1","value":"2"}`, /line 2: .*twice/],
    [`${A}{"key":"","value":""}`, /line 2: the key is empty/],
    [`${A}{"key":"b","valueBase64":"!"}`, /line 2: .*not base64/],
    [`${A}{"key":"b","value":"\\ud800"}`, /line 2: .*surrogate/],
    [`${A}{"key":"b","value":""\n${A}`, /line 2: .*not closed/],
    [`${A}{"key":"b","value":""}\n${A}`, /line 3: a is a duplicate of line 1/],
    [[Buffer.from(JSONL, "latin1")], /line 2: the text is not UTF-8/],
    [[Buffer.from(JSONL, "utf16le")], /line 1: .*UTF-16 without a byte order mark/],
    [[Buffer.from(YAML, "utf16le").swap16()], /line 1: .*UTF-16 without a byte order mark/],
    [[Buffer.from(`\ufeff${A}{`, "utf16le").subarray(0, -1)], /line 2: the text is not UTF-16LE/],
    [[gzipSync(JSONL)], /the file is compressed/],
    [[new Uint8Array(4096)], /the file is not text/],
    [JSONL.replace(/.*icon.*\n/, ""), /line 5: .*counts 4 key\(s\), but the file has 3/],
    [JSONL + A, /line 7: .*follows the end/],
    [JSONL.replace('"version":1', '"version":2'), /line 1: .*version "2"/],
    [YAML.replace("'AP8='", "a: b"), /line 8: invalid YAML/],
    ['{"key":"b","value":"",}', /line 1: .*trailing comma/],
    ["- key: 'a'\n\tvalue: b", /line 2: .*tab as indentation/],
    ...["", "#ff0000", "&x9", "&x y", "!"].map((text): [string, RegExp] => [
      `- key: a\n  value: ${text}\n`,
      /line 2: .*in quotes/,
    ]),
    ["apiVersion: v1", /line 1: expected/],
    ['{"header":{},"kvs":[{"key":"YQ=="}]}', /line 1: .*--keys-only/],
    ['{"header":{},"kvs":[{"key":"/abc","format":"text","value":"abcd"}]}', /line 1: .*--decode/],
    [[utf8("- key: "), Buffer.alloc(33 << 20, "a")], /line 1: .*limit of 32 MiB/],
  ];
  for (const [input, message] of cases) await assert.rejects(read(input), message);
});

test("a prefix is replaced only if all keys start with it", async () => {
  const toPrefix = utf8("/new/");
  assert.equal((await read(JSONL, { toPrefix }))["/new/leader"], "node-1");
  await assert.rejects(read(JSONL, { toPrefix, fromPrefix: utf8("/config/a") }), /line 3: .*does not start with/);
  await assert.rejects(read(A, { toPrefix }), /does not name the prefix/);
});

test("a file beyond the memory limit is spooled to disk and read back", async () => {
  const pairs = Array.from({ length: 20 }, (_, i) => [`k${i}`, String(i % 10).repeat(400_000)]);
  assert.deepEqual(
    await read(pairs.map(([key, value]) => utf8(JSON.stringify({ key, value })))),
    Object.fromEntries(pairs),
  );
});
