/**
 * Implements `LocalKv` for the lock and election services. It uses the same code paths as client requests, but
 * in-process.
 */

import { type EtcdError, etcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  type RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import type { Member } from "../../member/member.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { encodeRangeResponse, executeRange } from "../../state/kv/range.ts";
import { checkRangeRequest, checkTxnRequest } from "../../state/kv/request-validation.ts";
import type { LocalKv, LocalWatch, LocalWatchRange } from "../grpc/local-kv.ts";
import { HubWatch } from "../grpc/local-watch.ts";
import type { WatchService } from "../grpc/watch.ts";
import type { MemberKvServer } from "./kv-server.ts";
import type { LeaseCall, MemberLeaseServer } from "./lease-server.ts";

type LocalKvHost = Pick<Member, "linearizableRead" | "proposer" | "state">;

export class MemberLocalKv implements LocalKv {
  readonly #member: LocalKvHost;
  readonly #kv: MemberKvServer;
  readonly #leases: MemberLeaseServer;
  readonly #watches: WatchService;

  constructor(member: LocalKvHost, parts: { kv: MemberKvServer; leases: MemberLeaseServer; watches: WatchService }) {
    this.#member = member;
    this.#kv = parts.kv;
    this.#leases = parts.leases;
    this.#watches = parts.watches;
  }

  async range(request: RangeRequest, identity: AuthInfo | undefined, call?: ServerCall): Promise<RangeResponse> {
    checkRangeRequest(request);
    await this.#member.linearizableRead(call);
    return await this.#kv.readInTurn(request, () => {
      if (call?.cancelled) throw etcdError("Canceled");
      this.#kv.checkRange(identity, request);
      const startMs = this.#kv.now();
      const response = encodeRangeResponse(executeRange(this.#kv.store, request), this.#kv.header);
      call?.meter?.read();
      call?.meter?.worked(this.#kv.now() - startMs, request);
      this.#kv.checkIdentityFresh(identity);
      return RangeResponse.decode(response);
    });
  }

  async txn(request: TxnRequest, identity: AuthInfo | undefined, span?: Span, call?: ServerCall): Promise<TxnResponse> {
    checkTxnRequest(request, this.#kv.txnOpsMax);
    if (!this.#kv.hasSpaceForTxn(request)) throw await this.#kv.noSpaceRefusal();
    const encoded = TxnRequest.encode(request);
    this.#kv.admitWrite(RequestField.Txn, encoded, identity);
    const { response } = await this.#member.proposer.request(RequestField.Txn, encoded, {
      identity,
      span,
      call,
    });
    return TxnResponse.decode(response);
  }

  async deleteRange(
    request: DeleteRangeRequest,
    identity: AuthInfo | undefined,
    span?: Span,
    call?: ServerCall,
  ): Promise<DeleteRangeResponse> {
    const { response } = await this.#member.proposer.request(
      RequestField.DeleteRange,
      DeleteRangeRequest.encode(request),
      { identity, span, call },
    );
    return DeleteRangeResponse.decode(response);
  }

  async leaseGrant(
    ttlSeconds: number,
    identity: AuthInfo | undefined,
    call: LeaseCall = { span: undefined },
  ): Promise<bigint> {
    throwRefusal(this.#member.state.auth.access.refuseAnonymous(identity));
    return (await this.#leases.leaseGrant(LeaseGrantRequest.create({ ttl: ttlSeconds }), identity, call)).id;
  }

  lasting(identity: AuthInfo | undefined): AuthInfo | undefined {
    if (identity === undefined) return undefined;
    const member = this.#member;
    return {
      username: identity.username,
      get revision() {
        return member.state.auth.revision;
      },
    };
  }

  watch(range: LocalWatchRange, identity: AuthInfo | undefined): LocalWatch {
    const check = (): EtcdError | undefined => this.#watches.server.checkWatch(identity, range.key, range.rangeEnd);
    const refusal = check();
    if (refusal !== undefined) throw refusal;
    return new HubWatch(this.#watches, range, check);
  }
}
