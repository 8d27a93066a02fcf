/**
 * The error messages are those of Go's protojson. test/real/http-surface.test.ts and test/real/parity.test.ts compare
 * them with a real etcd's.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cpuMs } from "../../../test/support/cpu-time.ts";
import { messageFromJson } from "../../../test/support/json-message.ts";
import { latin1Bytes, utf8 } from "../bytes.ts";
import { AuthUserAddRequest, Compare, PutRequest, RangeRequest, SortOrder, TxnRequest } from "./generated/rpc.ts";
import type { MessageCodec } from "./message-codec.ts";

const read = <M extends object>(codec: MessageCodec<M>, text: string): M => messageFromJson(codec, utf8(text));

const refused = (codec: MessageCodec<object>, text: string | Uint8Array, message: string): void => {
  const bytes = typeof text === "string" ? utf8(text) : text;
  assert.throws(() => messageFromJson(codec, bytes), { name: "ProtoError", message });
};

test("messageFromJson accepts both names of a field, and skips unknown fields and nulls", () => {
  const want = RangeRequest.create({ key: Uint8Array.of(97), rangeEnd: Uint8Array.of(98), limit: 5 });
  const unknown = '"nope":{"a":[1,"]}",{}],"nope":[]},"__proto__":{"limit":7}';
  assert.deepEqual(read(RangeRequest, `{"key":"YQ==", "range_end":"Yg==",${unknown},"limit":"5"}`), want);
  assert.deepEqual(read(RangeRequest, '{ "key" : "YQ" ,\n"rangeEnd":"Yg","limit":5 ,"revision": null}'), want);
  assert.deepEqual(read(RangeRequest, "{}"), RangeRequest.create());
});

test("messageFromJson rejects a duplicate field, under either name", () => {
  refused(RangeRequest, '{"range_end":"","rangeEnd":""}', 'proto: (line 1:17): duplicate field "rangeEnd"');
  refused(RangeRequest, '{"limit":null,\n "limit":1}', 'proto: (line 2:2): duplicate field "limit"');
  const twice = 'error parsing "value", oneof etcdserverpb.Compare.target_union is already set';
  refused(Compare, '{"version":1,"value":""}', `proto: (line 1:14): ${twice}`);
});

test("messageFromJson accepts enums by name and by number, and treats an unknown name as absent", () => {
  assert.equal(read(RangeRequest, '{"sort_order":"DESCEND"}').sortOrder, SortOrder.DESCEND);
  assert.equal(read(RangeRequest, '{"sort_order":2}').sortOrder, SortOrder.DESCEND);
  assert.equal(read(RangeRequest, '{"sort_order":"2"}').sortOrder, SortOrder.NONE);
  for (const value of ["1.5", "true", "{", "1e400"])
    refused(
      RangeRequest,
      `{"sort_order":${value}${value === "{" ? "}" : ""}}`,
      `proto: (line 1:15): invalid value for enum field sortOrder: ${value}`,
    );
});

test("messageFromJson accepts integers as numbers or strings, with a fraction or exponent if the value is whole", () => {
  for (const limit of ["1200", '"1200"', "1.2e3", '"12E2"', "120000e-2", "1200.00", '"1200, or so"', '"1200]"'])
    assert.equal(read(RangeRequest, `{"limit":${limit}}`).limit, 1200, limit);
  for (const zero of ["-0", "0.00", '"0e9999"', "0e-5"])
    assert.equal(read(RangeRequest, `{"limit":${zero}}`).limit, 0, zero);
  const lease = (text: string): bigint => read(PutRequest, `{"lease":${text}}`).lease;
  assert.equal(lease('"-9223372036854775808"'), -(2n ** 63n));
  assert.equal(lease("9223372036854775792.0"), 9223372036854775792n);
  assert.equal(lease("922337203685477579.2e1"), 9223372036854775792n);
  const texts = ["9223372036854775808", "1.5", "1e99", "1e-1", " 1", "1 ", "+1", "01", "0x1", "", "1e", ".5", "1e+,"];
  for (const value of [...texts.map((text) => `"${text}"`), "1e400", "true", "0.5"])
    refused(PutRequest, `{"lease":${value}}`, `proto: (line 1:10): invalid value for int64 field lease: ${value}`);
});

test("messageFromJson reports the first error in input order", () => {
  refused(PutRequest, '{"lease":"x","key":1}', 'proto: (line 1:10): invalid value for int64 field lease: "x"');
  refused(PutRequest, '{"key":1,"lease":"x"}', "proto: (line 1:8): invalid value for bytes field key: 1");
  refused(PutRequest, '{"\u00e4\u20ac":1,"key":"Y"}', 'proto: (line 1:15): invalid value for bytes field key: "Y"');
  refused(TxnRequest, '{"success":{}}', "proto: syntax error (line 1:12): unexpected token {");
  refused(TxnRequest, '{"success":[{},1]}', "proto: syntax error (line 1:16): unexpected token 1");
  refused(TxnRequest, '{"success":[null]}', "proto: syntax error (line 1:13): unexpected token null");
  refused(TxnRequest, "[]", "proto: syntax error (line 1:1): unexpected token [");
});

test("messageFromJson accepts only valid UTF-8 and complete surrogate pairs", () => {
  const name = (text: string): string => read(AuthUserAddRequest, `{"name":${text}}`).name;
  assert.equal(name('"\u00e4\\u00e4\\n\\"\\\\ud800 \\ud83d\\ude00"'), '\u00e4\u00e4\n"\\ud800 \u{1f600}');
  const codec = AuthUserAddRequest;
  refused(codec, latin1Bytes('{"name":"a\xff"}'), "proto: syntax error (line 1:9): invalid UTF-8 in string");
  refused(codec, latin1Bytes('{"x":"\xff"}'), "proto: syntax error (line 1:6): invalid UTF-8 in string");
  const wrongEscape = (shown: string): string =>
    `proto: syntax error (line 1:9): invalid escape code "${shown}" in string`;
  refused(codec, '{"name":"\\ud83dabcdefg"}', wrongEscape("abcdef"));
  refused(codec, '{"name":"\\udc00abcdefg"}', wrongEscape("abcdef"));
  refused(codec, '{"name":"\\ud83d"}', "proto: unexpected EOF");
});

test("messageFromJson limits the nesting of messages, but not that of unknown fields", () => {
  const nested = (n: number): string => `${'{"success":[{"request_txn":'.repeat(n)}{}${"}]}".repeat(n)}`;
  assert.equal(read(TxnRequest, nested(100)).success.length, 1);
  refused(TxnRequest, nested(600), "proto: exceeded max recursion depth");
  assert.deepEqual(read(RangeRequest, `{"a":${"[".repeat(5000)}${"]".repeat(5000)}}`), RangeRequest.create());
});

test("messageFromJson reads a value of several megabytes", () => {
  const value = Buffer.alloc(3_000_000, 7).toString("base64");
  assert.equal(read(PutRequest, `{"value":"${value}"}`).value.length, 3_000_000);
});

test("a number with fifty thousand zeros is parsed quickly", () => {
  const zeros = "0".repeat(50_000);
  const startMs = cpuMs();
  assert.equal(read(RangeRequest, `{"limit":7.${zeros}}`).limit, 7);
  assert.throws(() => read(RangeRequest, `{"limit":7.${zeros}1}`), { name: "ProtoError" });
  assert.ok(cpuMs() - startMs < 1000, "quadratic work");
});

test("the position of an error after megabytes of non-ASCII text is computed quickly", () => {
  const json = utf8(`{\n\n"x":"${"é".repeat(3_000_000)}","key":1}`);
  const startMs = cpuMs();
  refused(RangeRequest, json, "proto: (line 3:3000014): invalid value for bytes field key: 1");
  assert.ok(cpuMs() - startMs < 800, "a replacement for each letter");
});

test("an escaped backslash does not start a surrogate escape, and surrogate pairs may be adjacent", () => {
  const name = (text: string): string => read(AuthUserAddRequest, `{"name":"${text}"}`).name;
  assert.equal(name(String.raw`\\ud800\ud7ff\uD83D\uDE00\ud83d\ude00\ue000`), "\\ud800\ud7ff😀😀\ue000");
  assert.throws(() => name(String.raw`\ud83d\ude00\ude00 and more`), /invalid escape code/);
});
