/**
 * Before 3.7, an etcd member drops the top-level range operations of a transaction that another member proposed
 * (etcdserver/server.go, removeNeedlessRangeReqs). If such a range fails the transaction, because of its revision or a
 * missing permission, those members still apply the transaction's writes.
 *
 * DIVERGES: while the cluster may have such members, these transactions are checked after a linearizable read, and fail
 * without reaching the Raft log. A change that commits between that read and the proposal can still make a range fail.
 */

import { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { compareVersions, type Version } from "../../../base/text/semver.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { checkOps } from "../../state/kv/txn.ts";
import { flatOps, pathOf } from "../../state/kv/txn-path.ts";
import { V3_6 } from "../../state/version/server-version.ts";
import type { KvServer } from "../grpc/kv-server.ts";

type Checker = Pick<KvServer, "store" | "checkTxn">;

export function mayDropRanges(clusterVersion: Version | undefined): boolean {
  return clusterVersion === undefined || compareVersions(clusterVersion, V3_6) <= 0;
}

export function needsPrecheck(server: Checker, identity: AuthInfo | undefined, txn: TxnRequest): boolean {
  const ranges = [...txn.success, ...txn.failure].flatMap((op) => op.requestRange ?? []);
  if (ranges.length === 0) return false;
  if (ranges.some(({ revision }) => revision !== 0)) return true;
  try {
    server.checkTxn(identity, txn);
    return false;
  } catch (error) {
    if (error instanceof EtcdError) return true;
    throw error;
  }
}

/** Throws the EtcdError, if any, that applying the transaction to the current store would produce. */
export function precheck(server: Checker, identity: AuthInfo | undefined, txn: TxnRequest): void {
  server.checkTxn(identity, txn);
  checkOps(server.store, flatOps(txn, pathOf(server.store, txn)));
}
