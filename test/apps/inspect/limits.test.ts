/**
 * Each reader of JSON, YAML, CBOR and protobuf at its limits. The built programs run with a capped heap and capped CPU
 * time, so a starved machine changes no result.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { RECORD_LENGTH_MAX, YAML_RECORD_LIMITS } from "../../../src/apps/inspect/transfer/record-syntax.ts";
import { DECODE_LIMITS } from "../../../src/apps/kubernetes/document.ts";
import { YAML_BYTES_MAX } from "../../../src/cli/config/yaml-document.ts";
import { jsonValue, message, protobufValue } from "../../support/kubernetes-values.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { servedClient } from "../../support/served-client.ts";
import { extended, IS_EXTENDED } from "../../support/variants.ts";

const HEAP_MIB = 512;
const CPU_SECONDS = 60;
const ITEMS = DECODE_LIMITS.items - 100;

const { etcd, client } = await servedClient();
const folder = scratchFolder();

/** Runs Node under the caps. Resolves to stdout and stderr, and expects this exit code. */
async function capped(args: readonly string[], code = 0): Promise<string> {
  const node = [process.execPath, `--max-old-space-size=${HEAP_MIB}`, ...args];
  const [status, output] = await new Promise<[unknown, string]>((resolve) => {
    const script = `ulimit -t ${CPU_SECONDS}; exec "$@"`;
    execFile("sh", ["-c", script, "sh", ...node], { maxBuffer: 1 << 28 }, (error, stdout, stderr) =>
      resolve([error?.signal ?? error?.code ?? 0, stdout + stderr]),
    );
  });
  assert.equal(status, code, output.slice(-500));
  return output;
}

function etcdctl(line: string, code = 0): Promise<string> {
  const flags = [`--endpoints=${etcd.clientUrl}`, "--dial-timeout=5m", "--command-timeout=5m"];
  return capped([join(repository, "dist/cli/etcdctl.js"), ...flags, ...line.split(" ")], code);
}

function file(contents: string): string {
  writeFileSync(join(folder, "input"), contents);
  return join(folder, "input");
}

/** Unlike assert.match(), this does not print megabytes when it fails. */
function assertHas(output: string, ...parts: readonly string[]): void {
  for (const part of parts) assert.ok(output.includes(part), `no ${part.slice(0, 80)} in ${output.slice(0, 300)}`);
}

function nested(depth: number, items: number): string {
  const spec = `${'{"a":'.repeat(depth)}[${"0,".repeat(items)}7]${"}".repeat(depth)}`;
  return jsonValue("Widget/w", { namespace: "shop" }, { spec: 0 }).replace(/0}$/, `${spec}}`);
}

/** A CBOR list of empty maps, which take one byte each. */
const cbor = (items: number): Buffer => Buffer.from(`d9d9f79f${"a0".repeat(items)}ff`, "hex");

test("JSON with many indented items is printed, compared and exported as a manifest", async () => {
  const key = "/registry/example.com/widgets/shop/w";
  const value = nested(18, IS_EXTENDED ? ITEMS : 100_000);
  const last = `\n${"  ".repeat(18)}- 7\n`;
  const { revision } = (await client.put(key, value)).header;
  assertHas(await etcdctl(`get ${key} --decode -w json --print-value-only`), `\n${"    ".repeat(20)}7\n`);
  await client.put(key, value.replace("7]", "8]"));
  assertHas(await etcdctl(`diff ${key} --rev ${revision}`), last.replace("\n", "\n-"));
  await client.delete(key);
  assertHas(await etcdctl(`undelete ${key} -w yaml`), last.replace("7", "8"));
});

test("get --decode prints protobuf, CBOR and JSON at the limits, and a note beyond them", async () => {
  const unknown = { apiVersion: "v9", kind: "Unknown" };
  const values = [
    protobufValue(unknown, Buffer.from("0801".repeat(ITEMS), "hex")),
    cbor(ITEMS),
    nested(18, ITEMS),
    cbor(1_500_000),
    nested(120, 400_000),
  ];
  for (const [index, value] of values.entries()) await client.put(`/limit/${index}`, value);
  const output = await etcdctl("get /limit/ --prefix --decode");
  assertHas(output, `"#1":\n${"- 1\n".repeat(ITEMS)}`, "- {}\n".repeat(ITEMS), `${"  ".repeat(18)}- 7\n`);
  assertHas(output, "# not decoded: more than 500000 items\n", "# not decoded: too many deeply nested lines\n");
});

test("history shows values that consist of line feeds or control characters", async () => {
  for (const character of "\n\x01") await client.put("/text", character.repeat(1_500_000));
  assertHas(await etcdctl("history /text"), "-\n".repeat(1_500_000), `+${"\\x01".repeat(1_500_000)}\n`);
});

test("the largest Helm release Secret and a schema of 3 MiB are within the limits, also in the console", async () => {
  const release = Buffer.alloc(1 << 20, "H4sI");
  const body = message({ 1: message({ 1: "sh.helm.release.v1.a.v1" }), 2: message({ 1: "release", 2: release }) });
  await client.put("/helm", protobufValue({ apiVersion: "v1", kind: "Secret" }, body));
  assertHas(await etcdctl("get /helm --decode"), `  release: ${release.toString("base64")}\n`);
  // 250,000 items at a depth of 30: more and deeper than Prometheus Operator's definitions at that size.
  const properties = Object.fromEntries(Array.from({ length: 125_000 }, (_, i) => [`p${i}`, { type: "bool" }]));
  const spec = Array.from({ length: 28 }).reduce<object>((inner) => ({ properties: inner }), properties);
  const values = JSON.stringify(pathToFileURL(join(repository, "src/apps/console/data/values.ts")));
  const lists = IS_EXTENDED ? Math.floor(DECODE_LIMITS.bytes / 3) - 1 : 1_000_000;
  const script = `const { valueDiff } = await import(${values});
    const entry = (value) => ({ key: Buffer.from("k"), value });
    const before = entry((await import("node:fs")).readFileSync(process.argv[1]));
    const after = entry(Buffer.from("[" + "[],".repeat(${lists}) + "0]"));
    const diff = valueDiff({ before, after }, {});
    console.log(diff.before.language, diff.before.text.slice(-10), diff.after.language, diff.after.text.length);`;
  const path = file(jsonValue("CustomResourceDefinition/a", {}, { spec }));
  assert.equal(await capped(["--input-type=module", "-e", script, path]), `yaml type: bool text ${3 * lists + 3}\n`);
});

test("import reads a YAML export of the values with the most lines and the longest comment", async () => {
  const deep = Buffer.concat([Buffer.from(`d9d9f7${"81".repeat(100)}`, "hex"), cbor(90_000).subarray(3)]);
  await client.put("/export/comment", cbor(100_000));
  await client.put("/export/deep", deep);
  await client.put("/export/lines", `a${"\n".repeat(1_500_000)}b`);
  const text = await etcdctl("export /export/ -w yaml");
  assertHas(text, "  # - {}\n".repeat(100_000), "  # too long to show here");
  const path = file(text.slice(0, text.indexOf("count: 3\n") + "count: 3\n".length));
  assert.match(await etcdctl(`import ${path}`), /3 unchanged/);
});

test("import refuses a record beyond a limit before it has built it", async () => {
  const { quotedLength, lines } = YAML_RECORD_LIMITS;
  const length = IS_EXTENDED ? RECORD_LENGTH_MAX - 100 : 1 << 20;
  for (const [text, reason] of [
    [`{"key":{"a":[${"{},".repeat(length / 3)}0]}}`, "too many items"],
    [`- key: [${"a,".repeat(length / 2)}]`, "too many items"],
    [`- key: ${"{".repeat(300)}a${"}".repeat(300)}`, "too many items"],
    [`- key: a\n  value: "${"a".repeat(quotedLength)}"`, "exceeds the limit of 12 MiB"],
    ...extended([`- key: a\n  value: |\n${"\n".repeat(lines)}    a`, "exceeds the limit of 2,000,000 lines"]),
    // This input is fully parsed before it is found invalid.
    ...extended([`- value: "${"a".repeat(quotedLength - 2)}"`, 'has no "key"']),
  ] as const)
    assertHas(await etcdctl(`import ${file(text)}`, 1), reason);
});

test("a configuration file is read up to its limits, and refused beyond them", async () => {
  const check = (text: string, code: number): Promise<string> =>
    capped([join(repository, "dist/cli/etcd.js"), "--check-config", "--config-file", file(text)], code);
  const list = `name: big\ndata-dir: ${folder}/data\nunknown: [${"a,".repeat(YAML_BYTES_MAX / 2 - 200)}]\n`;
  assertHas(await check(list, 1), "--name=big", "unknown has no effect");
  assertHas(await check("#".repeat(YAML_BYTES_MAX + 1), 1), "over the limit of 256 KiB");
  const merges = Array.from({ length: 20 }, (_, i) => `a${i + 1}: &a${i + 1} {<<: [${`*a${i},`.repeat(4)}]}\n`);
  assertHas(await check(`a0: &a0 {}\n${merges.join("")}`, 1), "excessive aliasing");
  assertHas(await check("a: &a [*a]\n", 1), "exceeded max depth of 32");
});
