/** `etcdutl backup check`, and through it the S3 store, on buckets with quirks and missing permissions. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { checkStore } from "../../src/recovery/backup/check/store-check.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { MockBucket, type Quirks, type Refusal } from "./mock-bucket.ts";
import { useTestCredentials } from "./test-credentials.ts";

useTestCredentials();

const DENIED: Refusal = [403, "AccessDenied"];

function assertEmpty({ objects, uploads, versions }: MockBucket): void {
  assert.deepEqual([...objects.keys(), ...uploads.keys(), ...versions], []);
}

const TOLERATED: Record<string, Quirks> = {
  "ignores a marker that is no key": { needsStoredMarker: true },
  "refuses start-after": { intercept: ({ query }) => query.has("start-after") && [501, "NotImplemented"] },
  "ignores the delimiter": { intercept: ({ query }) => query.delete("delimiter") },
  "ignores Range": { intercept: ({ headers }) => void delete headers.range },
  "lists by time": { listsByTime: true },
  "has only the first version of the list call": { hasOnlyListV1: true },
  "reports the deletion of a missing object": {
    intercept: ({ action, key }, { objects }) => action === "delete" && !objects.has(key) && [404, "NoSuchKey"],
  },
  "demands Content-MD5": {
    intercept: ({ action, headers, body }) =>
      ["put", "part"].includes(action) &&
      headers["content-md5"] !== createHash("md5").update(body).digest("base64") && [400, "BadDigest"],
  },
};
for (const [name, quirks] of Object.entries(TOLERATED))
  test(`a store that ${name} passes`, async (t) => {
    const bucket = new MockBucket(quirks);
    const { code, stdout } = await etcdutl("backup", "check", await bucket.serve(t));
    assert.equal(code, 0, stdout);
    assert.doesNotMatch(stdout, /warning/);
    assertEmpty(bucket);
  });

test("the check names a missing permission or feature, and leaves no object behind", async (t) => {
  const cases: [NonNullable<Quirks["intercept"]>, RegExp][] = [
    [({ action }) => action === "list" && DENIED, /AccessDenied \(HTTP 403\): Not here\.\n +fix: allow s3:ListBucket/],
    [({ action }) => action === "get" && DENIED, /allow s3:GetObject/],
    [({ action }) => action === "put" && DENIED, /allow s3:PutObject.*sse=AES256/],
    [({ action }) => action === "delete" && DENIED, /allow s3:DeleteObject.*\nnot tried +write/],
    [({ action }) => action === "abort" && DENIED, /allow s3:AbortMultipartUpload/],
    [({ action }) => action === "part" && [501, "NotImplemented"], /failed +upload in parts/],
    [() => [404, "NoSuchBucket"], /create the bucket.*\nnot tried/],
    [({ body }) => void body.reverse(), /other bytes than were written/],
    [({ query }) => query.delete("continuation-token"), /does not continue a truncated listing/],
    [({ query }) => query.has("start-after") && query.set("start-after", "z"), /start-after leaves objects out/],
  ];
  for (const [intercept, expected] of cases) {
    const bucket = new MockBucket({ intercept });
    const { code, stdout } = await etcdutl("backup", "check", await bucket.serve(t));
    assert.match(stdout, expected);
    assert.equal(code, 1);
    assertEmpty(bucket);
  }
});

test("an interrupted check removes its objects", async (t) => {
  const abort = new AbortController();
  const bucket = new MockBucket({ intercept: ({ action }) => action === "get" && abort.abort() });
  assert.equal((await checkStore(await bucket.serve(t), abort.signal)).ok, false);
  assertEmpty(bucket);
});

test("versioning gives a warning, and the check's own versions are removed or reported", async (t) => {
  const bucket = new MockBucket({ hasVersioning: true });
  assert.match((await etcdutl("backup", "check", await bucket.serve(t))).stdout, /warning: .*versioning.*\nOK/);
  assertEmpty(bucket);
  const locked = new MockBucket({ hasVersioning: true, intercept: ({ query }) => query.has("versionId") && DENIED });
  assert.match((await etcdutl("backup", "check", await locked.serve(t))).stdout, /could not remove old versions/);
});

test("the encryption options are sent with each new object, and with no other request", async (t) => {
  const seen = new Set<string>();
  const header = "x-amz-server-side-encryption";
  const url = await new MockBucket({
    intercept({ action, headers }) {
      if (header in headers) seen.add([action, headers[header], headers[`${header}-aws-kms-key-id`]].join());
    },
  }).serve(t);
  for (const option of ["sse=AES256", "sse-kms-key-id=alias/etcd"]) await checkStore(`${url}&${option}`);
  assert.deepEqual([...seen], ["put,AES256,", "begin,AES256,", "put,aws:kms,alias/etcd", "begin,aws:kms,alias/etcd"]);
  await assert.rejects(checkStore(`${url}&sse=true`), /must be AES256 or aws:kms/);
  await assert.rejects(checkStore(`${url}&sse=AES256&sse-kms-key-id=k`), /needs sse=aws:kms/);
});

test("a listing is complete and ordered, even if the store restarts it or orders only its first page", async (t) => {
  const listed = async (quirks: Quirks, names: string[]): Promise<string> => {
    const bucket = new MockBucket(quirks);
    for (const name of names) bucket.objects.set(`p/${name}`, Buffer.alloc(0));
    const store = await openStore(await bucket.serve(t));
    t.after(() => store.close());
    let keys = "";
    for await (const { key } of store.list("")) {
      keys += key;
    }
    return keys;
  };
  const intercept: Quirks["intercept"] = ({ query }, { objects }) => {
    if (query.get("continuation-token") === "p/f") objects.delete("p/f");
  };
  assert.equal(await listed({ needsStoredMarker: true, intercept }, "a b c d e f g h/ i".split(" ")), "abcdefgi");
  assert.equal(await listed({ listsByTime: true }, ["b", "c", "d", "a"]), "abcd");
});

test("a plain path is checked as a directory, which is left as it was", async (t) => {
  const folder = scratchFolder(t);
  const { stdout } = await etcdutl("backup", "check", `${folder}/100% #1?/etcd/`);
  assert.match(stdout, /100% #1\? does not exist yet.*\nOK/);
  assert.deepEqual(readdirSync(folder), []);
  writeFileSync(`${folder}/file`, "");
  assert.match((await etcdutl("backup", "check", `${folder}/file`)).stdout, /^failed .*not a directory/);
});
