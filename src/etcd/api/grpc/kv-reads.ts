/**
 * Serves Range, RangeStream and read-only transactions. A read waits for the read index unless it is serializable. Its
 * response is built from the stored bytes without decoding them.
 * Source of behaviour: etcd server/etcdserver/v3_server.go.
 */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { RangeRequest, type TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { LargeResponse } from "../../state/kv/large-response.ts";
import { encodeRangeResponse } from "../../state/kv/range.ts";
import { planRange } from "../../state/kv/range-plan.ts";
import { checkRangeRequest, checkRangeStreamRequest } from "../../state/kv/request-validation.ts";
import { isTxnSerializable, planReadonlyTxn } from "../../state/kv/txn.ts";
import { decodedTxnBytes } from "../../state/kv/txn-size.ts";
import { type CallGate, wireError } from "./call-gate.ts";
import { rangeSpan, rangeStreamSpan, txnSpan } from "./call-spans.ts";
import type { KvServer, TimedRead } from "./kv-server.ts";
import { malformedMessage } from "./malformed-message.ts";
import { copied, decoded } from "./received-message.ts";

/**
 * A transaction of up to this many operations is covered by the fixed amount that each open call counts against the
 * clients' memory budget (client-memory.ts). Larger ones are counted separately.
 */
const UNCOUNTED_OPERATIONS_MAX = 4;

export class KvReads {
  readonly #gate: CallGate;
  readonly #server: KvServer;

  constructor(gate: CallGate, server: KvServer) {
    this.#gate = gate;
    this.#server = server;
  }

  range(call: ServerCall, message: Uint8Array): void {
    const request = decoded(call, RangeRequest.decode, copied(message));
    if (request === undefined) return;
    const startMs = this.#server.now();
    const refusal = this.#gate.admitUnary(call, request.serializable);
    if (refusal !== undefined) {
      call.fail(refusal);
      return;
    }
    try {
      checkRangeRequest(request);
    } catch (thrown) {
      call.fail(wireError(thrown));
      return;
    }
    const span = rangeSpan(call.span, request);
    const read: TimedRead = { type: "Range", call, request, startMs, span, executedMs: -1 };
    this.#serve(read, request.serializable, (identity) => this.#respondToRange(read, request, identity));
  }

  #serve(read: TimedRead, isSerializable: boolean, respond: (identity: AuthInfo | undefined) => void): void {
    const { call, span } = read;
    const serve = this.#whenReady(call, span, (error) => this.#fail(read, error), respond);
    if (isSerializable) this.#server.waitTurn(serve, call, read.request);
    else this.#server.waitRead(serve, call, read.request);
  }

  /**
   * Returns the callback that runs once a read may be served. The callback identifies the caller only at that point:
   * users and roles may change during the wait, and credentials obtained before the change would be rejected as stale.
   */
  #whenReady(
    call: ServerCall,
    span: Span | undefined,
    fail: (error: EtcdError) => void,
    respond: (identity: AuthInfo | undefined) => void,
  ): (error: EtcdError | undefined) => void {
    return (error) => {
      if (error !== undefined) {
        fail(error);
        return;
      }
      if (call.cancelled) {
        span?.end();
        return;
      }
      this.#gate.identify(call, (identity, identityError) => {
        if (identityError === undefined) {
          respond(identity);
          return;
        }
        span?.end();
        call.fail(identityError);
      });
    };
  }

  #respondToRange(read: TimedRead, request: RangeRequest, identity: AuthInfo | undefined): void {
    read.executedMs = this.#server.now();
    try {
      this.#server.checkRange(identity, request);
      const plan = planRange(this.#server.store, request);
      if (plan.large !== undefined) {
        this.#streamLarge(plan.large, read);
        return;
      }
      const response = encodeRangeResponse(plan.result!, this.#server.header, read.call);
      this.#server.checkIdentityFresh(identity);
      read.span?.end();
      read.call.reply(response);
      this.#server.observe(read, response, undefined);
    } catch (thrown) {
      this.#fail(read, thrown);
    }
  }

  #streamLarge(large: LargeResponse, read: TimedRead): void {
    read.call.meter?.worked(this.#server.now() - read.executedMs, read.request);
    this.#server.streamLarge(large, read.call, read.request).then(
      () => {
        read.span?.end();
        this.#server.observe(read, undefined, undefined);
      },
      (thrown: unknown) => this.#fail(read, thrown),
    );
  }

  #fail(read: TimedRead, thrown: unknown): void {
    const error = wireError(thrown);
    this.#server.observe(read, undefined, error);
    read.span?.end();
    read.call.fail(error);
  }

  rangeStream(call: ServerCall): void {
    const refusal = this.#gate.admitStream(call);
    if (refusal !== undefined) {
      call.fail(refusal);
      return;
    }
    let request: RangeRequest | undefined;
    setCallbacks(call, {
      onMessage: (message) => {
        request ??= decoded(call, RangeRequest.decode, copied(message), malformedMessage);
      },
      onHalfClose: () => {
        // The transport has already rejected a call that sent no request.
        if (request !== undefined) this.#stream(call, request);
      },
    });
  }

  #stream(call: ServerCall, request: RangeRequest): void {
    try {
      checkRangeStreamRequest(request);
    } catch (thrown) {
      call.fail(wireError(thrown));
      return;
    }
    const span = rangeStreamSpan(call.span, request);
    const fail = (thrown: unknown): void => {
      span?.end();
      call.fail(wireError(thrown));
    };
    const serve = this.#whenReady(call, span, fail, (identity) => {
      try {
        this.#server.checkRange(identity, request);
      } catch (thrown) {
        fail(thrown);
        return;
      }
      this.#gate.whilePermitted(call, identity, (user) => this.#server.checkRange(user, request));
      this.#server.rangeStream(request, call).then(() => span?.end(), fail);
    });
    if (request.serializable) serve(undefined);
    else this.#server.waitRead(serve, call, request);
  }

  /** Serves a read-only transaction that has already been admitted and validated. */
  txn(call: ServerCall, request: TxnRequest, startMs: number): void {
    const operations = request.compare.length + request.success.length + request.failure.length;
    if (operations > UNCOUNTED_OPERATIONS_MAX) call.charge.set("request", decodedTxnBytes(request));
    const span = txnSpan(call.span, request);
    const read: TimedRead = { type: "ReadonlyTxn", call, request, startMs, span, executedMs: -1 };
    this.#serve(read, isTxnSerializable(request), (identity) => {
      try {
        read.executedMs = this.#server.now();
        this.#server.checkTxn(identity, request);
        const { response, large } = planReadonlyTxn(this.#server.store, request, this.#server.header);
        if (response === undefined) {
          this.#streamLarge(large!, read);
          return;
        }
        this.#server.checkIdentityFresh(identity);
        span?.end();
        call.reply(response);
        this.#server.observe(read, response, undefined);
      } catch (thrown) {
        this.#fail(read, thrown);
      }
    });
  }
}
