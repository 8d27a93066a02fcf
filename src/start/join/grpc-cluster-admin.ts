/**
 * Sends membership requests over gRPC, with the --join-* credentials. They are rare, so each has its own connection.
 */

import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import type { Clock } from "../../base/io/clock.ts";
import { readPasswordFile } from "../../base/io/node/password-file.ts";
import * as rpc from "../../base/proto/generated/rpc.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { type MemberConfig, requestTimeoutMs } from "../../etcd/member/config/member-config.ts";
import { createMember } from "../../etcd/state/membership/member.ts";
import { joinTlsFiles } from "../../recovery/login/printed-commands.ts";
import type { Hop } from "../../wire/client/connection-advice.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { dialCluster, logIn } from "../listeners/cluster-channel.ts";
import type { ClusterAdmin } from "./join-environment.ts";

const DIAL_TIMEOUT_MS = 3000;
/** etcd's errors can be distinguished only by their messages. */
const CREDENTIAL_ERRORS: readonly string[] = (
  ["AuthFailed", "PermissionDenied", "UserEmpty", "UserNotFound"] as const
).map((name) => ETCD_ERRORS[name].message);

export function grpcClusterAdmin(
  config: MemberConfig,
  clock: Clock,
  secondOpinions?: SecondOpinionPolicy,
): ClusterAdmin {
  const { memberList, memberAdd, memberRemove, memberPromote } = rpc.ClusterService;
  const call = (endpoint: string, path: string, request: Uint8Array): Promise<Uint8Array> =>
    withJoinChannel(endpoint, { config, clock, secondOpinions }, (channel) =>
      channel.unary(path, request, { timeoutMs: requestTimeoutMs(config), metadata: { hasleader: "true" } }),
    );
  return {
    async list(endpoint) {
      const response = await call(endpoint, memberList.path, rpc.MemberListRequest.encode({ linearizable: true }));
      const { header, members } = rpc.MemberListResponse.decode(response);
      if (header === undefined) throw new Error("the member list has no header");
      return { clusterId: header.clusterId, members: members.map(createMember) };
    },
    addLearner: (endpoint, peerUrls) =>
      call(endpoint, memberAdd.path, rpc.MemberAddRequest.encode({ peerURLs: [...peerUrls], isLearner: true })),
    remove: (endpoint, id) => call(endpoint, memberRemove.path, rpc.MemberRemoveRequest.encode({ id })),
    promote: (endpoint, id) => call(endpoint, memberPromote.path, rpc.MemberPromoteRequest.encode({ id })),
    requireRoot: (endpoint) => call(endpoint, rpc.AuthService.roleList.path, rpc.AuthRoleListRequest.encode({})),
  };
}

/**
 * Calls `use` with a connection that is logged in with the --join-* credentials. Rejects with BootstrapError if the
 * credentials are rejected.
 */
export async function withJoinChannel<T>(
  endpoint: string,
  options: { config: MemberConfig; clock: Clock; secondOpinions?: SecondOpinionPolicy | undefined },
  use: (channel: GrpcChannel) => Promise<T>,
): Promise<T> {
  const { config } = options;
  const channel = await dialWithJoinTls(endpoint, options, { verb: "join" });
  try {
    if (config.joinUser !== "") {
      const password = readJoinPassword(config.joinPasswordFile);
      await logIn(channel, { name: config.joinUser, password }, requestTimeoutMs(config));
    }
    return await use(channel);
  } catch (error) {
    if (!(error instanceof GrpcError && CREDENTIAL_ERRORS.includes(error.details))) throw error;
    const advice = "give a user with the root role, by --join-user and --join-password-file or by --join-cert";
    throw new BootstrapError(`cannot join through ${endpoint}: ${error.details}: ${advice}`, { cause: error });
  } finally {
    channel.close();
  }
}

export function dialWithJoinTls(
  endpoint: string,
  { config, clock, secondOpinions }: Parameters<typeof withJoinChannel>[1],
  { verb, ...advice }: { readonly verb: string; readonly hop?: Hop },
): Promise<GrpcChannel> {
  const { target, tls } = endpointAddress(endpoint.trim(), 2379);
  if (target === undefined) throw new Error("not a host and a port");
  return dialCluster(
    { clock, address: target, dialTimeoutMs: DIAL_TIMEOUT_MS },
    {
      use: tls,
      isPreferred: false,
      flags: { ...joinTlsFiles(config), insecureSkipVerify: config.joinInsecureSkipTlsVerify },
      secondOpinions,
      refusal: (reason) => `cannot ${verb}: ${reason}`,
      ...advice,
    },
  );
}

/** Reads --join-password-file. Throws BootstrapError. */
export function readJoinPassword(path: string): string {
  return readPasswordFile(path, (reason) => new BootstrapError(`--join-password-file: ${reason}`));
}
