import assert from "node:assert/strict";
import { test } from "node:test";
import { parseUrlList } from "./go-url.ts";
import { bracketHint } from "./url-brackets.ts";

function refusal(text: string): string {
  const parsed = parseUrlList([text]);
  return parsed.ok ? "" : parsed.reason;
}

test("the error for a URL with wrong brackets suggests a valid URL", () => {
  for (const [wrong, right] of [
    ["http://[127.0.0.1]:2379", "http://127.0.0.1:2379"],
    ["https://[etcd-0.example]:2379", "https://etcd-0.example:2379"],
    ["http://[10.0.0.1:2379]", "http://10.0.0.1:2379"],
    ["http://::1:2379", "http://[::1]:2379"],
    ["http://:::2379", "http://[::]:2379"],
    ["https://user:secret@fd00::a:2380", "https://[fd00::a]:2380"],
    ["http://[fd00::1:2379]", "http://[fd00::1]:2379"],
    ["http://[::1:2379", "http://[::1]:2379"],
    ["http://[[::1]]:2379", "http://[::1]:2379"],
    ["http://fd00::a", "http://[fd00::a]:PORT"],
  ] as const) {
    assert.ok(refusal(wrong).endsWith(`write ${right})`), refusal(wrong));
    assert.equal(refusal(right.replace("PORT", "1")), "");
  }
  for (const item of ["[http://a:1", "http://b:1]", '["http://a:1"]', "http://[::1]:1]"])
    assert.match(refusal(item), /list of URLs without brackets/);
});

test("other mistakes get no hint about brackets", () => {
  for (const text of ["", "http://host", "http://host:port", "ftp://[::1]:1", "http://[::1]:x", "a:b:c"])
    assert.equal(bracketHint(text), undefined, text);
});
