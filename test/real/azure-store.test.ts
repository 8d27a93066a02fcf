/** The Azure store on Azurite: credentials, block uploads and errors. Tokens come from mocks on loopback. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { after, before, beforeEach, describe, type TestContext, test } from "node:test";
import { ContainerSASPermissions } from "@azure/storage-blob";
import { checkStore } from "../../src/recovery/backup/check/store-check.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { listenOnLoopback } from "../recovery/mock-bucket.ts";
import { AZURE_KEY, useAzureVariables } from "../recovery/test-credentials.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { type Azurite, startAzurite } from "./azurite.ts";
import { absent } from "./reference.ts";
import { accessToken, FEDERATED_TOKEN, startTokenService } from "./token-service.ts";

describe("Azurite", { skip: absent("azurite-blob") }, () => {
  let azurite: Azurite;
  before(async () => {
    azurite = await startAzurite();
  });
  beforeEach(() => useAzureVariables({ AZURE_STORAGE_KEY: AZURE_KEY }));
  after(() => azurite[Symbol.asyncDispose]());

  async function open(t: TestContext, url = azurite.url): Promise<ObjectStore> {
    const store = await openStore(url);
    t.after(() => store.close());
    return store;
  }

  async function failures(url = azurite.url): Promise<string[]> {
    const { steps } = await checkStore(url);
    return steps.flatMap(({ name, problem, advice }) => (problem ? `${name}: ${problem} -> ${advice}` : []));
  }

  async function useAuthority(t: TestContext, credential: Record<string, string>): Promise<URLSearchParams[]> {
    const { variables, forms } = await startTokenService(t, azurite.authority);
    useAzureVariables({ ...variables, ...credential });
    return forms;
  }

  test("a workload identity exchanges its token once for a whole check", async (t) => {
    const file = `${scratchFolder(t)}/token`;
    writeFileSync(file, `${FEDERATED_TOKEN}\n`);
    const forms = await useAuthority(t, { AZURE_FEDERATED_TOKEN_FILE: file });
    assert.deepEqual(await failures(), []);
    const sent = forms.map((form) => ["client_id", "client_assertion", "scope"].map((name) => form.get(name)));
    assert.deepEqual(sent, [["client", FEDERATED_TOKEN, "https://storage.azure.com/.default"]]);
  });

  test("a rejected or missing token is reported without being printed", async (t) => {
    const file = `${scratchFolder(t)}/token`;
    await useAuthority(t, { AZURE_FEDERATED_TOKEN_FILE: file });
    assert.match((await failures()).join(), /no token for the workload identity: .*ENOENT.*token/);
    writeFileSync(file, `${FEDERATED_TOKEN}x`);
    assert.match((await failures()).join(), /workload identity: .*AADSTS700213: no match for \[redacted\]/);
  });

  test("a client secret is exchanged, and a wrong one is not printed", async (t) => {
    await useAuthority(t, { AZURE_CLIENT_SECRET: "right~secret" });
    await (await open(t)).folders("");
    process.env.AZURE_CLIENT_SECRET = "wrong~secret";
    await assert.rejects((await open(t)).folders(""), /client secret: .*no match for \[redacted\]/);
  });

  test("the metadata service is asked only with instance-metadata=true", async (t) => {
    const asked: (string | null)[] = [];
    const server = createServer((request, response) => {
      asked.push(new URL(request.url!, "http://127.0.0.1").searchParams.get("client_id"));
      const expiry = String(Math.floor(Date.now() / 1000) + 3600);
      response.end(JSON.stringify({ access_token: accessToken(), expires_on: expiry }));
    });
    // This variable replaces the service's address.
    const AZURE_POD_IDENTITY_AUTHORITY_HOST = `http://127.0.0.1:${await listenOnLoopback(t, server)}`;
    useAzureVariables({ AZURE_POD_IDENTITY_AUTHORITY_HOST, AZURE_CLIENT_ID: "client" });
    await assert.rejects(openStore(azurite.url), /no Azure credentials.*instance-metadata=true/);
    assert.deepEqual(asked, []);
    await (await open(t, `${azurite.url}&instance-metadata=true`)).folders("");
    assert.deepEqual(asked, ["client"]);
  });

  test("a SAS passes the check with the permissions of the guide, and a missing one is named", async () => {
    const useSas = async (permissions: string): Promise<void> => {
      const expiresOn = new Date(Date.now() + 3_600_000);
      const options = { permissions: ContainerSASPermissions.parse(permissions), expiresOn };
      useAzureVariables({ AZURE_STORAGE_SAS_TOKEN: new URL(await azurite.container.generateSasUrl(options)).search });
    };
    await useSas("rwdl");
    assert.deepEqual(await failures(), []);
    await useSas("rl");
    assert.match((await failures()).join(), /^delete: .*AuthorizationPermissionMismatch \(HTTP 403\).* -> .*rwdl$/);
  });

  test("a missing container, an unknown CA and a wrong key are named", async (t) => {
    const elsewhere = azurite.url.replace("backups", "absent");
    assert.match((await failures(elsewhere)).join(), /^list: .*ContainerNotFound \(HTTP 404\).* -> create the/);
    await assert.rejects((await open(t, elsewhere)).remove("key"), /ContainerNotFound/);
    assert.match((await failures(azurite.url.replace(/&ca-file.*/, ""))).join(), /127\.0\.0\.1:\d+ failed: .*certif/);
    process.env.AZURE_STORAGE_KEY = btoa("another key");
    assert.match((await failures()).join(), /^list: .*InvalidAuthenticationInfo.* -> check the credentials/);
  });

  test("an upload becomes an object only when it is completed, and has only its own blocks", async (t) => {
    const store = await open(t);
    const key = "uploads/a b+%ü#?";
    const listed = async (): Promise<object[]> => {
      const objects = [];
      for await (const object of store.list("uploads/")) objects.push(object);
      return objects;
    };
    const bytes = new Uint8Array(randomBytes(3000));
    const aborted = await store.upload(key);
    for (const _ of [1, 2, 3]) await aborted.addPart(new Uint8Array(500));
    await aborted.abort();
    await assert.rejects(aborted.complete(), /aborted/);
    await assert.rejects(store.read(key, 0, 1), /BlobNotFound/);
    const upload = await store.upload(key);
    await upload.addPart(bytes.subarray(100, 2000));
    await upload.addPart(bytes.subarray(2000));
    assert.deepEqual(await listed(), []);
    await upload.complete();
    assert.deepEqual(await listed(), [{ key, bytes: 2900 }]);
    assert.deepEqual(Buffer.from(await store.read(key, 900, 5000)), Buffer.from(bytes.subarray(1000)));
  });
});
