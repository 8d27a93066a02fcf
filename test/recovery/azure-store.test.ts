/** Azure URLs and variables, and the store against a local mock, for behaviour that Azurite does not show. */
import assert from "node:assert/strict";
import { createServer, type RequestListener } from "node:http";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { type AzureLocation, isArchiveUrl, parseArchiveUrl } from "../../src/etcd/member/config/archive-url.ts";
import { redactArguments } from "../../src/etcd/member/config/options/secrets.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { azureAccess } from "../../src/recovery/backup/store/azure-access.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { freePort } from "../support/free-port.ts";
import { listenOnLoopback } from "./mock-bucket.ts";
import { useAzureVariables } from "./test-credentials.ts";

const SAS = "sv=2026-04-06&sig=top%2Bsecret%3D";

async function storeAt(t: TestContext, endpoint: string, variables: Record<string, string> = {}): Promise<ObjectStore> {
  useAzureVariables({ AZURE_STORAGE_SAS_TOKEN: SAS, ...variables });
  const store = await openStore(`azblob://backups/p?endpoint=${endpoint}/account`, { patienceMs: 0 });
  t.after(() => store.close());
  return store;
}

async function mockedStore(t: TestContext, listener: RequestListener): Promise<ObjectStore> {
  return await storeAt(t, `http://127.0.0.1:${await listenOnLoopback(t, createServer(listener))}`);
}

async function keysOf(store: ObjectStore, after?: string): Promise<string[]> {
  const keys = [];
  for await (const { key } of store.list("log/", after)) keys.push(key);
  return keys;
}

function page(names: readonly string[], marker = ""): string {
  const size = "<Properties><Content-Length>1</Content-Length></Properties>";
  const blobs = names.map((name) => `<Blob><Name>${name}</Name>${size}</Blob>`).join("");
  return `<EnumerationResults><Blobs>${blobs}</Blobs><NextMarker>${marker}</NextMarker></EnumerationResults>`;
}

const XML = { "content-type": "application/xml" };

test("a bad URL is explained without its secrets", () => {
  assert.ok(isArchiveUrl("AZBLOB://backups"));
  for (const [url, reason] of [
    ["azblob://account.blob.core.windows.net/backups", /container name.*account=NAME/],
    ["azblob://Backups", /lowercase/],
    ["azblob://backups?account=My-Account", /option account must/],
    ["azblob://backups?region=west", /unknown option "region"; known are account/],
    ["azblob://backups?instance-metadata=yes", /true or false/],
    [`azblob://backups?${SAS}`, /AZURE_STORAGE_SAS_TOKEN/],
    ["azblob://backups?endpoint=https://127.0.0.1/?sig=secret", /AZURE_STORAGE_SAS_TOKEN/],
    ["azblob://account:secret@backups", /AZURE_STORAGE_KEY/],
  ] as const) {
    const parsed = parseArchiveUrl(url);
    assert.match(parsed.ok ? "" : parsed.reason, reason);
    assert.doesNotMatch(inspect(parsed), /secret/);
    // The server logs its arguments even if it refuses them.
    assert.doesNotMatch(redactArguments([`--backup-url=${url}`, "--backup-url", url]).join(" "), /secret/);
  }
});

test("the endpoint is derived from the account, and unusable variables are named", () => {
  const access = (query: string, env: Record<string, string>) =>
    azureAccess((parseArchiveUrl(`azblob://backups${query}`) as { location: AzureLocation }).location, env);
  assert.deepEqual(access("", { AZURE_STORAGE_ACCOUNT: "shop\r\n", AZURE_STORAGE_KEY: " a2V5\n" }), {
    endpoint: "https://shop.blob.core.windows.net",
    credentials: { kind: "key", account: "shop", secret: "a2V5" },
  });
  for (const [query, env, reason] of [
    ["", { AZURE_STORAGE_KEY: "a2V5" }, /no storage account/],
    ["", { AZURE_STORAGE_ACCOUNT: "a.b/" }, /AZURE_STORAGE_ACCOUNT must/],
    ["?account=shop", {}, /no Azure credentials/],
    ["?account=shop", { AZURE_STORAGE_KEY: "AccountName=shop;AccountKey=a2V5" }, /base64/],
    ["?account=shop", { AZURE_STORAGE_SAS_TOKEN: `https://127.0.0.1/backups?${SAS}` }, /without a URL/],
    ["?account=shop", { AZURE_FEDERATED_TOKEN_FILE: "/token", AZURE_CLIENT_ID: "id" }, /but AZURE_TENANT_ID is not/],
    ["?endpoint=http://127.0.0.1&instance-metadata=true", {}, /needs an https/],
  ] as const)
    assert.throws(() => access(query, env), reason);
});

test("a listing sends its start as a full name, and continues after an empty page", async (t) => {
  const seen: unknown[] = [];
  const pages = [page(["p/log/5"], "one"), page([], "two"), page(["p/log/6", "p/log/7/"])];
  const store = await mockedStore(t, ({ url }, response) => {
    const { searchParams } = new URL(url!, "http://127.0.0.1");
    seen.push(["prefix", "startFrom", "marker"].map((name) => searchParams.get(name)).join());
    response.writeHead(200, XML).end(pages.shift());
  });
  assert.deepEqual(await keysOf(store, "log/5"), ["log/6"]);
  assert.deepEqual(seen, ["p/log/,p/log/5,", "p/log/,,one", "p/log/,,two"]);
});

test("a server that is not Azure is not mistaken for an empty archive", async (t) => {
  for (const [type, body] of [
    ["text/html", "<html><body>Hello</body></html>"],
    ["application/xml", "<ListBucketResult><Name>b</Name></ListBucketResult>"],
    ["application/json", "{}"],
    ["text/plain", ""],
  ] as const) {
    const store = await mockedStore(t, (_, response) => response.writeHead(200, { "content-type": type }).end(body));
    for (const call of [() => store.folders(""), () => keysOf(store), () => store.put("key", utf8("a"))])
      await assert.rejects(call, /is not from Azure Blob Storage/, type);
  }
});

test("a put carries its MD5, and its error does not leak the signature", async (t) => {
  let md5: unknown;
  const store = await mockedStore(t, ({ url, headers }, response) => {
    md5 = headers["x-ms-blob-content-md5"];
    const message = `${url!.replaceAll("&", "&amp;")} top+secret=`;
    response.writeHead(403, XML).end(`<Error><Code>AuthenticationFailed</Code><Message>${message}</Message></Error>`);
  });
  const error = inspect(await store.put("key", utf8("abc")).catch((cause: unknown) => cause));
  assert.match(error, /cannot write azblob:\/\/backups\/p\/key: AuthenticationFailed \(HTTP 403\)/);
  assert.doesNotMatch(error, /secret/);
  assert.equal(md5, "kAFQmDzST7DWlj99KOF/cg==");
});

test("an interrupted download retries its range, and never returns partial data", async (t) => {
  const ranges: unknown[] = [];
  const store = await mockedStore(t, ({ headers }, response) => {
    response.writeHead(206, { "content-length": 4, "content-range": "bytes 10-13/20", etag: '"1"' });
    if (ranges.push(headers["x-ms-range"]) === 2) response.end("abcd");
    else response.write("ab", () => response.destroy());
  });
  assert.equal(utf8Text(await store.read("key", 10, 4)), "abcd");
  assert.deepEqual(ranges, ["bytes=10-13", "bytes=10-13"]);
  await assert.rejects(store.read("key", 10, 4), /the download broke off/);
});

test("a download that ignores its range fails", async (t) => {
  const store = await mockedStore(t, (_, response) =>
    response.writeHead(200, { "content-length": 4, etag: '"1"' }).end("abcd"),
  );
  await assert.rejects(store.read("key", 2, 2), /ignores the requested range/);
});

test("an unreachable endpoint is named", async (t) => {
  const store = await storeAt(t, `http://127.0.0.1:${await freePort()}`);
  await assert.rejects(store.folders(""), /request to 127\.0\.0\.1:\d+ failed: connect ECONNREFUSED/);
});

test("requests follow the proxy variables as those to S3 do", async (t) => {
  const seen: string[] = [];
  const proxy = createServer(({ url }, response) => {
    seen.push(url!.split("?")[0]!);
    response.writeHead(200, XML).end(page([]));
  }).on("connect", ({ url }, socket) => {
    seen.push(url!);
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  const address = `127.0.0.1:${await listenOnLoopback(t, proxy)}`;
  const variables = { HTTP_PROXY: address, HTTPS_PROXY: address };
  await (await storeAt(t, `http://${address}`, variables)).folders("");
  await (await storeAt(t, "http://127.0.0.2:1", variables)).folders("");
  await assert.rejects((await storeAt(t, "https://127.0.0.2:1", variables)).folders(""), /refused the tunnel/);
  assert.deepEqual([...new Set(seen)], ["/account/backups", "http://127.0.0.2:1/account/backups", "127.0.0.2:1"]);
});
