/** Tokens from before a restore are refused without a wait, so that their clients log in again in time. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

async function post(etcd: Etcd, path: string, body: object, authorization = ""): Promise<Record<string, string>> {
  const headers = authorization === "" ? {} : { authorization };
  // Less than the five seconds for which a member waits for a login.
  const signal = AbortSignal.timeout(4000);
  const response = await fetch(`${etcd.clientUrl}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    headers,
    signal,
  });
  return (await response.json()) as Record<string, string>;
}

const ROOT = { name: "root", password: "pw" };
const login = async (etcd: Etcd): Promise<string> => (await post(etcd, "auth/authenticate", ROOT))["token"]!;

/** To a token, a restored cluster is one with the same users, a shorter log and an earlier auth revision. */
async function withRoot(authToken: string): Promise<Etcd> {
  const etcd = await startEtcd({ config: { bcryptCost: 4, authToken } });
  await post(etcd, "auth/user/add", ROOT);
  await post(etcd, "auth/user/grant", { user: "root", role: "root" });
  await post(etcd, "auth/enable", {});
  return etcd;
}

for (const kind of ["simple", "jwt"])
  test(`a ${kind} token is refused by a cluster that has not reached its login, and by one that has passed it`, async (t) => {
    const folder = scratchFolder(t);
    writeFileSync(join(folder, "key"), "k".repeat(32));
    const authToken = kind === "jwt" ? `jwt,sign-method=HS256,priv-key=${join(folder, "key")}` : kind;
    const addRoles = async (etcd: Etcd, count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await post(etcd, "auth/role/add", { name: `r${i}` }, await login(etcd));
    };
    await using former = await withRoot(authToken);
    await addRoles(former, 3);
    const old = await login(former);
    await using restored = await withRoot(authToken);
    const refusal = async (path: string, token: string) =>
      (await post(restored, path, { key: "aw==" }, token))["message"];

    const expected = `etcdserver: ${kind === "jwt" ? "revision of auth store is old" : "invalid auth token"}`;
    assert.equal(await refusal("kv/range", old), expected);
    // As in etcd, a JWT with a future auth revision writes with its user's current permissions.
    assert.equal(await refusal("kv/put", old), kind === "jwt" ? undefined : expected);
    await addRoles(restored, 4);
    assert.equal(await refusal("kv/put", old), expected);
    assert.equal(await refusal("kv/put", await login(restored)), undefined);
  });
