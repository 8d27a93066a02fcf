/** `etcdutl backup check` on Azure accounts with settings and missing permissions. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { type TestContext, test } from "node:test";
import { etcdutl } from "../support/etcdutl.ts";
import { listenOnLoopback, type Refusal } from "./mock-bucket.ts";
import { type Account, MockContainer } from "./mock-container.ts";
import { useAzureVariables } from "./test-credentials.ts";

useAzureVariables({ AZURE_STORAGE_SAS_TOKEN: "sv=2026-04-06&sig=secret" });

const DENIED: Refusal = [403, "AuthorizationPermissionMismatch"];

/** `left` counts the blobs and versions that remain after the check. */
async function check(t: TestContext, account: Account): Promise<{ code: number; stdout: string; left: number }> {
  const container = new MockContainer(account);
  const { code, stdout } = await etcdutl("backup", "check", await container.serve(t));
  return { code, stdout, left: container.blobs.size + container.versions.size };
}

test("a plain account passes without a warning, also if its settings may not be read", async (t) => {
  const intercept: Account["intercept"] = ({ name, query }) => name === "" && query.get("comp") !== "list" && DENIED;
  for (const account of [{}, { intercept }]) {
    const { code, stdout, left } = await check(t, account);
    assert.deepEqual([code, left], [0, 0], stdout);
    assert.doesNotMatch(stdout, /warning/);
  }
});

test("versioning and soft delete give warnings, and the check's own versions are removed or reported", async (t) => {
  const versioned = await check(t, { hasVersioning: true });
  assert.match(versioned.stdout, /warning: .*versioning.*lifecycle rule.*\nOK/);
  assert.equal(versioned.left, 0);
  const locked = await check(t, { hasVersioning: true, intercept: ({ query }) => query.has("versionid") && DENIED });
  assert.match(locked.stdout, /could not remove old versions.*\nOK/);
  assert.match((await check(t, { hasSoftDelete: true })).stdout, /warning: .*soft delete.*\nOK/);
});

test("immutability of versions passes", async (t) => {
  const properties = {
    "x-ms-has-immutability-policy": "true",
    "x-ms-immutable-storage-with-versioning-enabled": "true",
  };
  assert.equal((await check(t, { properties })).code, 0);
});

test("the check names a bad setting or a missing permission, and leaves no blob behind", async (t) => {
  const cases: [Account, RegExp][] = [
    [{ properties: { "x-ms-is-hns-enabled": "true" } }, /failed +write: .*hierarchical namespace.*\n +fix: use a/],
    [
      { properties: { "x-ms-has-immutability-policy": "true" } },
      /failed +delete: .*immutability.*\n.*\nnot tried +write/,
    ],
    [{ properties: { "x-ms-has-legal-hold": "true" } }, /failed +delete: .*legal hold/],
    [{ intercept: ({ query }) => query.get("comp") === "list" && DENIED }, /fix: allow list \(l\)/],
    [{ intercept: ({ method }) => method === "PUT" && DENIED }, /fix: allow write \(w\)/],
    [{ intercept: ({ method, name }) => method === "GET" && name !== "" && DENIED }, /fix: allow read \(r\)/],
    [{ intercept: ({ method }) => method === "DELETE" && DENIED }, /fix: allow delete \(d\).*\nnot tried +write/],
  ];
  for (const [account, expected] of cases) {
    const { code, stdout, left } = await check(t, account);
    assert.match(stdout, expected);
    assert.deepEqual([code, left], [1, 0]);
  }
});

test("the check names a policy that only blocks deletion, and the blobs that remain", async (t) => {
  const { code, stdout } = await check(t, {
    intercept: ({ method, name }) =>
      method === "DELETE" && !name.includes("absent") && [409, "BlobImmutableDueToPolicy"],
  });
  assert.match(stdout, /failed +clean up.*\n +fix: .*immutability policy.*\nwarning: could not remove the objects/);
  assert.equal(code, 1);
});

test("for a server that is not Azure, the check suggests the endpoint option", async (t) => {
  const port = await listenOnLoopback(
    t,
    createServer((_, response) => response.writeHead(404).end("no such page")),
  );
  const { stdout } = await etcdutl("backup", "check", `azblob://backups?endpoint=http://127.0.0.1:${port}`);
  assert.match(stdout, /fix: check the URL's endpoint option/);
});
