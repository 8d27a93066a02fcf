/** Changes users, roles, permissions and leases. A change that etcd would accept without effect is refused or made. */
import { compareBytes, idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import type { Access, AuthClient } from "../../../client/admin/auth-client.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import type { KeySelector } from "../../../client/kv/key-range.ts";
import { undefinedOnError } from "../../inspect/source/scan.ts";
import { oneOf } from "../http/params.ts";
import { Refusal } from "../problem.ts";
import type { ParamsOf } from "../protocol.ts";
import { lockOutWarning, type OwnAccess } from "./lock-out.ts";

type Change = ParamsOf<"changeAccess">;

export async function changeAccess({ auth }: EtcdClient, change: Change, own: Omit<OwnAccess, "roles">): Promise<null> {
  if (!change.allowLockOut) {
    const roles =
      own.name === undefined ? undefined : await undefinedOnError("UserNotFound", auth.rolesOfUser(own.name));
    const warning = lockOutWarning(change, { ...own, roles });
    if (warning !== undefined) throw new Refusal("lock-out", warning);
  }
  await send(auth, change);
  return null;
}

function send(auth: AuthClient, change: Change): Promise<void> {
  const given = (name: "user" | "role" | "password" | "access"): string => {
    if (!change[name]) throw new Refusal("invalid", `${name} must not be empty`);
    return change[name];
  };
  const actions: Record<string, () => Promise<void>> = {
    enable: () => auth.enable(),
    disable: () => auth.disable(),
    addUser: () => auth.addUser(given("user"), change.password === undefined ? undefined : given("password")),
    deleteUser: () => auth.deleteUser(given("user")),
    changePassword: () => changePassword(auth, { user: given("user"), password: given("password") }),
    grantRole: () => auth.grantRole(given("user"), given("role")),
    revokeRole: () => auth.revokeRole(given("user"), given("role")),
    addRole: () => auth.addRole(given("role")),
    deleteRole: () => auth.deleteRole(given("role")),
    grantPermission: () =>
      setPermission(auth, { ...change, role: given("role") }, oneOf(["read", "write", "readwrite"], given("access"))),
    revokePermission: () => auth.revokePermission(given("role"), keysOf(change)),
  };
  return actions[oneOf(Object.keys(actions), change.action)]!();
}

async function changePassword(
  auth: AuthClient,
  { user, password }: Record<"user" | "password", string>,
): Promise<void> {
  if (!(await auth.hasPassword(user)))
    throw new Refusal(
      "invalid",
      "this user was added without a password, and etcd cannot give it one. Delete the user, and add it again with a password and its roles",
    );
  await auth.changePassword(user, password);
}

/**
 * Makes `access` the role's only permission for exactly this range. A grant replaces only the first permission that
 * starts at the same key. If that is another one, such as the key `/a/` before the prefix `/a/`, etcd keeps both.
 */
async function setPermission(auth: AuthClient, change: Change & { role: string }, access: Access): Promise<void> {
  const { role, from, to = "" } = change;
  const keys = grantedKeys(change);
  const held = async (): Promise<Access[]> =>
    (await auth.permissionsOfRole(role))
      .filter(({ keyBytes, rangeEndBytes }) => rawText(keyBytes) === from && rawText(rangeEndBytes) === to)
      .map((each) => each.access);
  if ((await held()).join() === access) return;
  await auth.grantPermission(role, access, keys);
  if ((await held()).length <= 1) return;
  // A revocation removes all of them. It is the last resort, because the role's users lack access until the next grant.
  await auth.revokePermission(role, keys);
  await auth.grantPermission(role, access, keys).catch((error: unknown) => {
    throw new Refusal("failed", `${reasonOf(error)}; the old permission is revoked, so grant the new one again`);
  });
}

function keysOf({ from = "", to }: Change): KeySelector {
  return to ? { from: rawBytes(from), to: rawBytes(to) } : rawBytes(from);
}

function grantedKeys(change: Change): KeySelector {
  const { from, to } = change;
  if (!from) throw new Refusal("invalid", "a permission needs a key");
  if (to && to !== "\0" && compareBytes(rawBytes(from), rawBytes(to)) >= 0)
    throw new Refusal("invalid", "the end of the range must sort after its start");
  return keysOf(change);
}

/** Grants a lease and returns its ID. The console does not keep the lease alive. */
export async function grantLease(client: EtcdClient, ttlSeconds: number): Promise<string> {
  if (ttlSeconds < 1) throw new Refusal("invalid", "a TTL must be at least 1 second");
  const lease = await client.lease(ttlSeconds);
  lease.release();
  return idHex(lease.id);
}

/**
 * Revokes a lease if it still has the number of keys that the user confirmed. etcd has no conditional revoke, so the
 * keys are counted immediately before.
 */
export async function revokeLease({ leases }: EtcdClient, { id, count }: ParamsOf<"revokeLease">): Promise<null> {
  const { keys, grantedTtlSeconds } = await leases.timeToLive(leaseId(id), { keys: true });
  if (grantedTtlSeconds === 0) throw new Refusal("conflict", "the lease has expired or was revoked already");
  if (keys.length !== count)
    throw new Refusal("conflict", "the lease's keys changed after they were counted; it was not revoked");
  await leases.revoke(leaseId(id));
  return null;
}

export function leaseId(text: string): bigint {
  const [, sign, digits] = /^(-?)([\da-f]{1,16})$/i.exec(text.trim()) ?? [];
  const id = BigInt.asIntN(64, BigInt(`0x${digits ?? 0}`) * (sign ? -1n : 1n));
  if (id === 0n) throw new Refusal("invalid", "a lease ID has 1 to 16 hexadecimal digits, and is not 0");
  return id;
}
