/** Random requests for a standby's source: every kind that creates a revision, and every change that a watch misses. */
import { equalBytes, utf8 } from "../../../src/base/bytes.ts";
import { base64 } from "../../../src/base/proto/base64.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import type { SeededRandom } from "../random.ts";
import { type FollowWorld, ROOT_PASSWORD } from "./follow-world.ts";

export type Request = readonly [field: RequestField, bytes: Uint8Array];

const F = RequestField;
const KEYS = 60;

export const hashOf = (password: string): string => base64(utf8(`toy:${password}`));

export const ENABLE_USERS: readonly Request[] = [
  [F.AuthUserAdd, rpc.AuthUserAddRequest.encode({ name: "root", hashedPassword: hashOf(ROOT_PASSWORD) })],
  [F.AuthUserGrantRole, rpc.AuthUserGrantRoleRequest.encode({ user: "root", role: "root" })],
  [F.AuthEnable, rpc.AuthEnableRequest.encode({})],
];

export function randomRequests({ random, leader }: FollowWorld): readonly Request[] {
  const key = (n = random.integer(KEYS)): Uint8Array => utf8(`k${String(n).padStart(2, "0")}`);
  const put = (n?: number, lease = 0n) => ({
    requestPut: { key: key(n), value: random.bytes(random.integer(6)), lease },
  });
  const deletion = (from = random.integer(KEYS)) => ({
    requestDeleteRange: { key: key(from), rangeEnd: random.chance(0.3) ? undefined : key(from + random.integer(40)) },
  });
  const txn = (...success: object[]): Request => [F.Txn, rpc.TxnRequest.encode({ success })];
  const id = BigInt(1 + random.integer(4));
  const kinds: (() => readonly Request[])[] = [
    () => [txn(put())],
    () => [txn(put(undefined, id))],
    () => Array.from({ length: 6 }, (_, i) => txn(put(10 * i + random.integer(10)))),
    () => {
      const [first, between, second, last] = [put(), deletion(), put(), deletion()];
      // etcd refuses two puts of one key.
      const isRepeated = equalBytes(first.requestPut.key, second.requestPut.key);
      return [isRepeated ? txn(first, between, last) : txn(first, between, second, last)];
    },
    () => [txn(deletion())],
    // Keys between those of other leases, so that no range covers them.
    () => [
      [F.LeaseGrant, rpc.LeaseGrantRequest.encode({ id, ttl: random.chance(0.5) ? 2 : 600 })],
      ...Array.from({ length: KEYS }, (_, n) => txn(put(n, n % 2 === 0 ? id : 0n))),
    ],
    () => [[F.LeaseRevoke, rpc.LeaseRevokeRequest.encode({ id })]],
    () => [
      [F.Compaction, rpc.CompactionRequest.encode({ revision: leader!.state.store.revision - random.integer(30) })],
    ],
    () => (random.chance(0.15) ? ENABLE_USERS : [userRequest(random)]),
  ];
  return kinds[random.integer(kinds.length)]!();
}

export function userRequest(random: SeededRandom): Request {
  const [name, role] = [`user${random.integer(2)}`, ["role0", "role1", "root"][random.integer(3)]!];
  const [key, rangeEnd] = [utf8(`k${random.integer(2)}`), random.chance(0.5) ? undefined : utf8("l")];
  const hashedPassword = hashOf(`${random.integer(100)}`);
  const requests: Request[] = [
    [
      F.AuthUserAdd,
      rpc.AuthUserAddRequest.encode({ name, hashedPassword, options: { noPassword: random.chance(0.3) } }),
    ],
    [F.AuthUserDelete, rpc.AuthUserDeleteRequest.encode({ name })],
    [F.AuthUserChangePassword, rpc.AuthUserChangePasswordRequest.encode({ name, hashedPassword })],
    [F.AuthUserGrantRole, rpc.AuthUserGrantRoleRequest.encode({ user: name, role })],
    [F.AuthUserRevokeRole, rpc.AuthUserRevokeRoleRequest.encode({ name, role })],
    [F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name: role })],
    [F.AuthRoleDelete, rpc.AuthRoleDeleteRequest.encode({ role })],
    [
      F.AuthRoleGrantPermission,
      rpc.AuthRoleGrantPermissionRequest.encode({
        name: role,
        perm: { key, rangeEnd, permType: random.integer(3) as 0 },
      }),
    ],
    [F.AuthRoleRevokePermission, rpc.AuthRoleRevokePermissionRequest.encode({ role, key, rangeEnd })],
    [F.AuthDisable, rpc.AuthDisableRequest.encode({})],
  ];
  return requests[random.integer(requests.length)]!;
}
