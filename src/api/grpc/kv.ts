/**
 * etcdserverpb.KV: Range, RangeStream, Put, DeleteRange, Txn, Compact (etcd server/etcdserver/api/v3rpc/key.go and
 * v3_server.go).
 *
 * The hot path: a put is checked on its bytes and proposed as they are; a range is answered with stored bytes
 * (kv-reads.ts). One small object per call waits for the outcome; nothing is awaited.
 */

import { type EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import { RequestField } from "../../core/apply/raft-request.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import { EncodedPieces, type EncodedResponse } from "../../core/kv/encoded-pieces.ts";
import { checkDeleteRangeRequest, checkTxnRequest, putRequestFault } from "../../core/kv/request-validation.ts";
import { mayHaveLongResponse } from "../../core/kv/response-estimate.ts";
import { isTxnReadonly } from "../../core/kv/txn.ts";
import { hasTooManyOps } from "../../core/kv/txn-size.ts";
import { WriteAnswer } from "../../core/kv/write-answer.ts";
import type { Span } from "../../net/tracing/span.ts";
import type { GrpcMethod, ServerCall, UnaryMethod } from "../../net/transport/grpc/server-call.ts";
import { CompactionRequest, DeleteRangeRequest, KVService, TxnRequest } from "../../proto/generated/rpc.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { compactSpan, deleteRangeSpan, putSpan, txnSpan } from "./call-spans.ts";
import { KvReads } from "./kv-reads.ts";
import type { KvServer, WaitingCall } from "./kv-server.ts";
import { malformedRequest } from "./malformed-message.ts";
import { copied, decoded } from "./received-message.ts";
import { sendPieces } from "./send-pieces.ts";

class ProposedCall implements WaitingCall {
  readonly call: ServerCall;
  readonly span: Span | undefined;
  readonly #server: KvServer;

  constructor(server: KvServer, call: ServerCall, span: Span | undefined) {
    this.call = call;
    this.span = span;
    this.#server = server;
  }

  settle(response: EncodedResponse | undefined, error: EtcdError | undefined): void {
    this.span?.end();
    if (error !== undefined) this.call.fail(error);
    else if (response instanceof EncodedPieces) this.#replyInPieces(response);
    else this.call.reply(response!);
  }

  #replyInPieces(response: EncodedPieces): void {
    const { call } = this;
    const { pieces } = response;
    if (pieces.every((piece) => piece instanceof Uint8Array)) {
      sendPieces(call, pieces);
      call.end();
      return;
    }
    const server = this.#server;
    server.streamLarge(new WriteAnswer(server.store, response), call).catch((thrown) => call.fail(wireError(thrown)));
  }

  get abandoned(): boolean {
    // An observer wants the outcome even if the client has left.
    return this.call.cancelled && this.call.observation === undefined;
  }

  get remoteAddress(): string {
    return this.call.connection.remoteAddress;
  }
}

export function kvMethods(gate: CallGate, server: KvServer): Map<string, GrpcMethod> {
  const reads = new KvReads(gate, server);
  return new Map<string, GrpcMethod>([
    [KVService.range.path, { kind: "unary", handle: (call, message) => reads.range(call, message) }],
    [KVService.rangeStream.path, { kind: "stream", open: (call) => reads.rangeStream(call) }],
    [KVService.put.path, putMethod(gate, server)],
    [KVService.deleteRange.path, deleteRangeMethod(gate, server)],
    [KVService.txn.path, txnMethod(gate, server, reads)],
    [KVService.compact.path, compactMethod(gate, server)],
  ]);
}

/**
 * Admission, then what is to be said of the request whoever calls: etcd refuses in this order. False when the call has
 * failed.
 */
function isAdmitted(gate: CallGate, call: ServerCall, check?: () => void): boolean {
  const refusal = gate.admitUnary(call);
  if (refusal !== undefined) {
    call.fail(refusal);
    return false;
  }
  try {
    check?.();
  } catch (thrown) {
    call.fail(wireError(thrown));
    return false;
  }
  return true;
}

/** For admitted calls. `proceed` runs in this turn unless a token has to be verified; what it throws fails the call. */
function identified(gate: CallGate, call: ServerCall, proceed: (identity: AuthInfo | undefined) => void): void {
  gate.identify(call, (identity, error) => {
    if (error !== undefined) {
      call.fail(error);
      return;
    }
    try {
      proceed(identity);
    } catch (thrown) {
      call.fail(wireError(thrown));
    }
  });
}

function refuseForSpace(server: KvServer, call: ServerCall): void {
  void server.noSpaceRefusal().then((refusal) => call.fail(refusal));
}

function putMethod(gate: CallGate, server: KvServer): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      let fault: ReturnType<typeof putRequestFault>;
      try {
        fault = putRequestFault(message, 0, message.length);
      } catch (error) {
        call.fail(malformedRequest(error));
        return;
      }
      if (!isAdmitted(gate, call)) return;
      if (!server.hasRoomForPut(message)) {
        refuseForSpace(server, call);
        return;
      }
      if (fault !== undefined) {
        call.fail(etcdError(fault));
        return;
      }
      let bytes = message;
      let isIdentified = false;
      gate.identify(call, (identity, error) => {
        isIdentified = true;
        const span = putSpan(call.span, bytes);
        if (error !== undefined) {
          span?.end();
          call.fail(error);
          return;
        }
        try {
          server.propose(RequestField.Put, bytes, identity, new ProposedCall(server, call, span));
        } catch (thrown) {
          call.fail(wireError(thrown));
        }
      });
      // The receive buffer will be used again before a token is verified.
      if (!isIdentified) bytes = copied(message);
    },
  };
}

function deleteRangeMethod(gate: CallGate, server: KvServer): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      const bytes = copied(message);
      const request = decoded(call, DeleteRangeRequest.decode, bytes);
      if (request === undefined) return;
      if (!isAdmitted(gate, call, () => checkDeleteRangeRequest(request))) return;
      identified(gate, call, (identity) => {
        const waiting = new ProposedCall(server, call, deleteRangeSpan(call.span, request));
        server.propose(
          RequestField.DeleteRange,
          bytes,
          identity,
          waiting,
          request.prevKv && request.rangeEnd.length > 0,
        );
      });
    },
  };
}

/** Longer transactions are counted before they are decoded. */
const UNCOUNTED_BYTES_MAX = 64 * 1024;

function txnMethod(gate: CallGate, server: KvServer, reads: KvReads): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      if (message.length > UNCOUNTED_BYTES_MAX && hasTooManyOps(message, server.txnOpsMax)) {
        if (isAdmitted(gate, call)) call.fail(etcdError("TooManyOps"));
        return;
      }
      // Not from a copy: a write seldom needs one, and that of a few kilobytes takes microseconds.
      const request = decoded(call, TxnRequest.decode, message);
      if (request === undefined) return;
      const startMs = server.now();
      if (!server.hasRoomForTxn(request)) {
        if (isAdmitted(gate, call)) refuseForSpace(server, call);
        return;
      }
      if (!isAdmitted(gate, call, () => checkTxnRequest(request, server.txnOpsMax))) return;
      if (isTxnReadonly(request)) reads.txn(call, TxnRequest.decode(copied(message)), startMs);
      else proposeTxn(gate, server, call, message, mayHaveLongResponse(request));
    },
  };
}

/** Keeps only the bytes while a token is waited for: decoded, they may take forty times as much. */
function proposeTxn(gate: CallGate, server: KvServer, call: ServerCall, message: Uint8Array, mayBeLong: boolean): void {
  let bytes = message;
  let isIdentified = false;
  identified(gate, call, (identity) => {
    isIdentified = true;
    const span = call.span && txnSpan(call.span, TxnRequest.decode(bytes));
    server.propose(RequestField.Txn, bytes, identity, new ProposedCall(server, call, span), mayBeLong);
  });
  // The receive buffer will be used again before a token is verified.
  if (!isIdentified) bytes = copied(message);
}

function compactMethod(gate: CallGate, server: KvServer): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      const request = decoded(call, CompactionRequest.decode, message);
      if (request === undefined) return;
      if (!isAdmitted(gate, call)) return;
      identified(gate, call, (identity) => {
        gate.requireAdmin(identity);
        const span = compactSpan(call.span, request);
        server.compact(request, identity, span, call).then(
          (response) => {
            span?.end();
            call.reply(response);
          },
          (error: unknown) => {
            span?.end();
            call.fail(wireError(error));
          },
        );
      });
    },
  };
}
