/** The S3 store against a local mock, for failures that a real store does not produce on demand. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { ACCESS_KEY, useTestCredentials } from "./test-credentials.ts";

useTestCredentials();

async function mockedStore(t: TestContext, listener: RequestListener): Promise<ObjectStore> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const store = await openStore(`s3://bucket/p?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.after(() => {
    store.close();
    server.close();
  });
  return store;
}

test("a put has a known length and a signed payload, and its error leaks no credentials", async (t) => {
  let seen = "";
  const store = await mockedStore(t, ({ headers }, response) => {
    seen = JSON.stringify(headers);
    response.writeHead(403).end(`<Error><Code>AccessDenied</Code><Message>${headers.authorization}</Message></Error>`);
  });
  const error = inspect(await store.put("key", utf8("abc")).catch((cause: unknown) => cause));
  assert.match(error, /cannot write s3:\/\/bucket\/p\/key: AccessDenied \(HTTP 403\)/);
  assert.equal(error.includes(ACCESS_KEY), false);
  assert.match(seen, /"content-length":"3"/);
  assert.match(seen, /"x-amz-content-sha256":"ba7816bf/);
  assert.doesNotMatch(seen, /aws-chunked|trailer|checksum/);
});

test("an interrupted download retries only its range", async (t) => {
  const ranges: unknown[] = [];
  const store = await mockedStore(t, ({ headers }, response) => {
    response.writeHead(206, { "content-length": 4 });
    if (ranges.push(headers.range) === 1) response.write("ab", () => response.destroy());
    else response.end("abcd");
  });
  assert.equal(utf8Text(await store.read("key", 10, 4)), "abcd");
  assert.deepEqual(ranges, ["bytes=10-13", "bytes=10-13"]);
});

test("a multipart completion with status 200 and an error body fails", async (t) => {
  const store = await mockedStore(t, ({ url }, response) => {
    const started = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>";
    response.end(url!.includes("?uploads") ? started : "<Error><Code>InvalidPart</Code></Error>");
  });
  await assert.rejects((await store.upload("key")).complete(), /InvalidPart/);
});

test("opening a store switches instance metadata off unless the URL asks for it", async (t) => {
  t.after(useTestCredentials);
  // No request is sent here, so no credentials are looked up.
  process.env.AWS_EC2_METADATA_DISABLED = "false";
  await mockedStore(t, () => assert.fail("no request is expected"));
  assert.equal(process.env.AWS_EC2_METADATA_DISABLED, "true");
});

test("no request uses a feature that Google Cloud Storage rejects", async (t) => {
  const seen: string[] = [];
  const store = await mockedStore(t, ({ url, headers }, response) => {
    seen.push(`${url} ${/SignedHeaders=[^,]+/.exec(headers.authorization!)![0]} ${Object.keys(headers).join()}`);
    response.end("<Result><UploadId>1</UploadId></Result>");
  });
  await store.put("key", utf8("abc"));
  await store.read("key", 0, 1);
  await store.folders("");
  const upload = await store.upload("key");
  await upload.addPart(utf8("abc"));
  await upload.complete();
  await upload.abort();
  await store.remove("key");
  assert.equal(seen.length, 8);
  for (const request of seen) assert.doesNotMatch(request, /x-id|accept-encoding|checksum|trailer|encoding-type/);
});
