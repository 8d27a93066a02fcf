/**
 * The etcdserverpb.KV service: Range, RangeStream, Put, DeleteRange, Txn and Compact (etcd
 * server/etcdserver/api/v3rpc/key.go and v3_server.go).
 *
 * This is the hot path. A put is validated in its encoded form and normally proposed without re-encoding. A range
 * response is built from the stored bytes (kv-reads.ts). Each write allocates one small object that waits for the
 * result, and no promise is awaited.
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { CompactionRequest, DeleteRangeRequest, KVService, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall, UnaryMethod } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { EncodedChunks, type EncodedResponse } from "../../state/kv/encoded-chunks.ts";
import { LargeWriteResponse } from "../../state/kv/large-write-response.ts";
import { checkDeleteRangeRequest, checkTxnRequest, putRequestFault } from "../../state/kv/request-validation.ts";
import { mayHaveLongResponse } from "../../state/kv/response-estimate.ts";
import { isTxnReadonly } from "../../state/kv/txn.ts";
import { hasTooManyOps } from "../../state/kv/txn-size.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { compactSpan, deleteRangeSpan, putSpan, txnSpan } from "./call-spans.ts";
import { KvReads } from "./kv-reads.ts";
import type { KvServer, WaitingCall } from "./kv-server.ts";
import { malformedRequest } from "./malformed-message.ts";
import { copied, decoded } from "./received-message.ts";
import { sendChunks } from "./send-chunks.ts";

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
    else if (response instanceof EncodedChunks) this.#replyInChunks(response);
    else this.call.reply(response!);
  }

  #replyInChunks(response: EncodedChunks): void {
    const { call } = this;
    const { chunks } = response;
    if (chunks.every((chunk) => chunk instanceof Uint8Array)) {
      sendChunks(call, chunks);
      call.end();
      return;
    }
    const server = this.#server;
    server
      .streamLarge(new LargeWriteResponse(server.store, response), call)
      .catch((thrown) => call.fail(wireError(thrown)));
  }

  get abandoned(): boolean {
    // A call with an observer (the audit log) never counts as abandoned, because the observer needs the result even if
    // the client has disconnected.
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
 * Runs the admission checks of call-gate.ts and then `check`, which validates the request. etcd reports errors in this
 * order. Returns false if the call was rejected, in which case it has already been failed.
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

/**
 * Identifies the caller of an admitted call, then runs `proceed`: synchronously, unless a token must be verified first.
 * An exception from `proceed` fails the call.
 */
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
      if (!server.hasSpaceForPut(message)) {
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
      // Token verification is still pending, and the receive buffer will be reused before it completes. Copy the
      // request.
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

/** The operations of a transaction larger than this are counted before decoding, to reject an oversized one early. */
const UNCOUNTED_BYTES_MAX = 64 * 1024;

function txnMethod(gate: CallGate, server: KvServer, reads: KvReads): UnaryMethod {
  return {
    kind: "unary",
    handle(call, message) {
      if (message.length > UNCOUNTED_BYTES_MAX && hasTooManyOps(message, server.txnOpsMax)) {
        if (isAdmitted(gate, call)) call.fail(etcdError("TooManyOps"));
        return;
      }
      // Decode from the receive buffer. A write seldom needs a copy, and copying a few kilobytes takes microseconds.
      const request = decoded(call, TxnRequest.decode, message);
      if (request === undefined) return;
      const startMs = server.now();
      if (!server.hasSpaceForTxn(request)) {
        if (isAdmitted(gate, call)) refuseForSpace(server, call);
        return;
      }
      if (!isAdmitted(gate, call, () => checkTxnRequest(request, server.txnOpsMax))) return;
      if (isTxnReadonly(request)) reads.txn(call, TxnRequest.decode(copied(message)), startMs);
      else proposeTxn(gate, server, call, message, mayHaveLongResponse(request));
    },
  };
}

/**
 * Proposes a transaction. While the token is being verified, only the encoded request is retained: the decoded form can
 * be forty times as large.
 */
function proposeTxn(gate: CallGate, server: KvServer, call: ServerCall, message: Uint8Array, mayBeLong: boolean): void {
  let bytes = message;
  let isIdentified = false;
  identified(gate, call, (identity) => {
    isIdentified = true;
    const span = call.span && txnSpan(call.span, TxnRequest.decode(bytes));
    server.propose(RequestField.Txn, bytes, identity, new ProposedCall(server, call, span), mayBeLong);
  });
  // Token verification is still pending, and the receive buffer will be reused before it completes. Copy the request.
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
