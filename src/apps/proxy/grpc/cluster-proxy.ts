/**
 * The proxy's Cluster service (etcd server/proxy/grpcproxy/cluster.go). MemberList returns the registered proxies, or
 * only this proxy, so that clients that sync their endpoints keep using the proxies. If no address is advertised, it
 * returns the cluster's real members.
 */
import { textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { ClusterService, type Member, MemberListResponse } from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import { statusOf, type Upstream } from "../upstream.ts";
import { forwardUnary } from "./forwarding.ts";
import type { RegisteredProxy } from "./registration.ts";

export interface ClusterProxyOptions {
  readonly upstream: Upstream;
  /** Empty if the proxy advertises no address. */
  readonly advertiseClientUrl: string;
  readonly hostName: string;
  readonly registered: () => readonly RegisteredProxy[];
}

export function clusterProxy(options: ClusterProxyOptions): Map<string, GrpcMethod> {
  const { upstream } = options;
  const methods = new Map<string, GrpcMethod>();
  for (const { path } of [ClusterService.memberAdd, ClusterService.memberRemove, ClusterService.memberUpdate])
    methods.set(path, forwardUnary(upstream, path));
  methods.set(ClusterService.memberPromote.path, {
    kind: "unary",
    handle: (call) => call.fail({ code: GrpcCode.Unknown, message: "not implemented" }),
  });
  methods.set(
    ClusterService.memberList.path,
    options.advertiseClientUrl === ""
      ? forwardUnary(upstream, ClusterService.memberList.path)
      : {
          kind: "unary",
          handle(call) {
            try {
              call.reply(MemberListResponse.encode({ members: proxiesAsMembers(options) }));
            } catch (error) {
              call.fail(statusOf(error));
            }
          },
        },
  );
  return methods;
}

function proxiesAsMembers(options: ClusterProxyOptions): Init<Member>[] {
  const registered = options.registered();
  if (registered.length === 0) return [{ name: options.hostName, clientURLs: [options.advertiseClientUrl] }];
  return registered.map(({ address, metadata }) => ({ name: nameIn(metadata), clientURLs: [address] }));
}

function nameIn(metadata: string): string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(metadata);
  } catch (error) {
    throw textError(GrpcCode.Unknown, (error as Error).message);
  }
  const name = typeof parsed === "object" && parsed !== null && "name" in parsed ? parsed.name : "";
  return typeof name === "string" ? name : "";
}
