/**
 * The v3lockpb.Lock service: Lock and Unlock (etcd server/etcdserver/api/v3lock and client/v3/concurrency/mutex.go).
 * Each waiter has a key `name/<lease hex>`, and the oldest key under `name/` holds the lock. The lock is released by
 * Unlock or when its lease ends.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type LockRequest, LockResponse, LockService, UnlockResponse } from "../../../base/proto/generated/lock.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  RangeRequest,
  type ResponseHeader,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import type { CallerKv } from "./caller-kv.ts";
import { firstKv, oldestUnder, putOp, rangeOp, WaitScope, waitDeletes, waiterKey, waiterPrefix } from "./key-wait.ts";
import type { LocalKv } from "./local-kv.ts";
import { localMethod } from "./local-method.ts";
import { LockWaiters } from "./lock-waiters.ts";

export function lockMethods(gate: CallGate, kv: LocalKv): Map<string, GrpcMethod> {
  const waiters = new LockWaiters();
  return new Map<string, GrpcMethod>([
    localMethod({ gate, kv }, LockService.lock, (request, caller, call) => lock(request, caller, call, waiters)),
    localMethod({ gate, kv }, LockService.unlock, async ({ key }, caller) => {
      if (key.length === 0) throw etcdError("EmptyKey");
      const { header } = await caller.deleteRange(DeleteRangeRequest.create({ key }));
      return UnlockResponse.create({ header });
    }),
  ]);
}

async function lock(request: LockRequest, kv: CallerKv, call: ServerCall, waiters: LockWaiters): Promise<LockResponse> {
  const scope = new WaitScope(call, request.name);
  const lease = await kv.sessionLease(request.lease);
  const prefix = waiterPrefix(request.name);
  const key = waiterKey(prefix, lease);
  return await waiters.waitOn(key, async (waited) => {
    const entered = await createWaiterKey(kv, { prefix, key, lease });
    scope.throwIfFinished();
    if (entered.isFirst) return LockResponse.create({ header: entered.header, key });

    let own = entered.createRevision;
    const waiting = kv.lasting();
    // A client that stops waiting loses its key. The deletion is detached from the call, which may have finished.
    waited.deleteKey = () => waiting.detached().deleteRange(DeleteRangeRequest.create({ key }));
    for (;;) {
      await waitDeletes(waiting, prefix, own - 1, scope);
      const { createRevision, header } = await scope.unlessFinished(creationOf(waiting, key));
      if (createRevision === undefined) break;
      if (createRevision === own) return LockResponse.create({ header, key });
      // DIVERGES: the key was deleted and recreated, possibly after other waiters' keys, so wait again. etcd grants the
      // lock both to this call and to the first of those waiters.
      own = createRevision;
    }
    waited.deleteKey = undefined;
    throw textError(GrpcCode.Unknown, "mutex: session is expired");
  });
}

async function createWaiterKey(
  kv: CallerKv,
  { prefix, key, lease }: { readonly prefix: Uint8Array; readonly key: Uint8Array; readonly lease: bigint },
): Promise<{ header: ResponseHeader | undefined; createRevision: number; isFirst: boolean }> {
  const owner = rangeOp(oldestUnder(prefix));
  const { header, succeeded, responses } = await kv.txn(
    TxnRequest.create({
      compare: [Compare.create({ key, result: CompareResult.EQUAL, target: CompareTarget.CREATE, createRevision: 0 })],
      success: [putOp(key, EMPTY_BYTES, lease), owner],
      // If the key exists, this lease is already waiting or holds the lock, and the key keeps its position among the
      // waiters.
      failure: [rangeOp(RangeRequest.create({ key })), owner],
    }),
  );
  const createRevision = succeeded ? header!.revision : firstKv(responses[0]!.responseRange)!.createRevision;
  const first = firstKv(responses[1]!.responseRange);
  return { header, createRevision, isFirst: first === undefined || first.createRevision === createRevision };
}

async function creationOf(
  kv: CallerKv,
  key: Uint8Array,
): Promise<{ header: ResponseHeader | undefined; createRevision: number | undefined }> {
  const { header, kvs } = await kv.range(RangeRequest.create({ key }));
  return { header, createRevision: kvs[0]?.createRevision };
}
