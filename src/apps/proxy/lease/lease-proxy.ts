/**
 * The proxy's Lease service (etcd server/proxy/grpcproxy/lease.go). Clients with the same auth token share one
 * keep-alive stream. With a namespace, LeaseTimeToLive lists only the keys in that namespace.
 *
 * DIVERGES from etcd, whose proxy keeps renewing a lease for up to its TTL after a client's last request. Here every
 * renewal is requested by a client (ADR 0040).
 */

import {
  LeaseKeepAliveRequest,
  LeaseService,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import { malformedMessage } from "../../../etcd/api/grpc/malformed-message.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { CallScope } from "../call-scope.ts";
import { forwardUnary } from "../grpc/forwarding.ts";
import { chargeRequest, RENEWAL_BYTES } from "../held-bytes.ts";
import type { KeyNamespace } from "../kv/key-namespace.ts";
import { SharedLinks } from "../shared-links.ts";
import { UnansweredRequests } from "../unanswered-requests.ts";
import { statusOf, type Upstream } from "../upstream.ts";
import { KeepAliveLink, type Renewer } from "./keep-alive-link.ts";

export function leaseProxy(upstream: Upstream, space: KeyNamespace | undefined): Map<string, GrpcMethod> {
  const links = new SharedLinks((scope, onUnused) => new KeepAliveLink(upstream, scope, onUnused));
  const methods = new Map<string, GrpcMethod>();
  for (const { path } of [
    LeaseService.leaseGrant,
    LeaseService.leaseRevoke,
    LeaseService.leaseTimeToLive,
    LeaseService.leaseLeases,
  ])
    methods.set(path, forwardUnary(upstream, path));
  if (space !== undefined) methods.set(LeaseService.leaseTimeToLive.path, timeToLive(upstream, space));
  methods.set(LeaseService.leaseKeepAlive.path, {
    kind: "stream",
    clientStreams: true,
    open: (call) => keepAlive(call, links),
  });
  return methods;
}

function keepAlive(call: ServerCall, links: SharedLinks<KeepAliveLink>): void {
  const scope = CallScope.of(call);
  const link = links.of(scope);
  const unanswered = new UnansweredRequests(call);
  /** The number of responses that are buffered because the client is not reading. */
  let unread = 0;
  let halfClosed = false;
  /** A client that has half-closed its stream still gets its outstanding responses. */
  const endWhenDone = (): void => {
    if (!halfClosed || unanswered.count > 0) return;
    link.leave(renewer);
    call.end();
  };
  const renewer: Renewer = {
    onRenewed(response) {
      if (call.send(response)) unanswered.answered(RENEWAL_BYTES);
      else unread++;
      endWhenDone();
    },
    onRefused: (status) => call.fail(status),
  };
  link.join(renewer);
  scope.onCancel(() => link.leave(renewer));
  setCallbacks(call, {
    onDrain: () => {
      if (unread === 0) return;
      for (; unread > 0; unread--) unanswered.answered(RENEWAL_BYTES);
      endWhenDone();
    },
    onMessage: (message) => {
      let id: bigint;
      try {
        id = LeaseKeepAliveRequest.decode(message).id;
      } catch (error) {
        link.leave(renewer);
        call.fail(malformedMessage(error));
        return;
      }
      unanswered.add(RENEWAL_BYTES);
      link.renew(id, renewer);
    },
    onHalfClose: () => {
      halfClosed = true;
      endWhenDone();
    },
  });
}

function timeToLive(upstream: Upstream, space: KeyNamespace): GrpcMethod {
  const respond = async (bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> => {
    const reply = await upstream.unary(LeaseService.leaseTimeToLive.path, bytes, scope);
    if (!LeaseTimeToLiveRequest.decode(bytes).keys) return reply;
    const decoded = LeaseTimeToLiveResponse.decode(reply);
    const keys = decoded.keys.filter((key) => space.covers(key)).map((key) => space.strip(key));
    return LeaseTimeToLiveResponse.encode({ ...decoded, keys });
  };
  return {
    kind: "unary",
    handle(call, message) {
      chargeRequest(call, message);
      respond(message.slice(), CallScope.of(call)).then(
        (reply) => call.reply(reply),
        (error: unknown) => call.fail(statusOf(error)),
      );
    },
  };
}
