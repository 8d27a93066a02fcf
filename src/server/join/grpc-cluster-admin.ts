/** Membership requests over gRPC, with the --join-* credentials. They are rare, so each has its own connection. */
import { readFileSync } from "node:fs";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { createMember } from "../../core/membership/member.ts";
import type { Clock } from "../../io/clock.ts";
import { readErrorText } from "../../io/node/file-error.ts";
import { endpointAddress } from "../../net/transport/client/endpoint-address.ts";
import { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import { GrpcError } from "../../net/transport/client/grpc-error.ts";
import type { DialTls } from "../../net/transport/socket/second-opinion.ts";
import * as rpc from "../../proto/generated/rpc.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { clientTls } from "../../tls/client-tls.ts";
import type { SecondOpinionPolicy } from "../../tls/second-opinion-policy.ts";
import { TlsSettingsError } from "../../tls/tls-settings.ts";
import { type MemberConfig, requestTimeoutMs } from "../member-config.ts";
import type { ClusterAdmin } from "./join-environment.ts";
import { joinTlsFiles } from "./printed-commands.ts";

const DIAL_TIMEOUT_MS = 3000;
/** etcd's errors differ only by their messages. */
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

/** A connection with the --join-* credentials. Rejects with BootstrapError if they are refused. */
export async function withJoinChannel<T>(
  endpoint: string,
  options: { config: MemberConfig; clock: Clock; secondOpinions?: SecondOpinionPolicy | undefined },
  use: (channel: GrpcChannel) => Promise<T>,
): Promise<T> {
  const { config, clock, secondOpinions } = options;
  const channel = await dial(endpoint, config, clock, secondOpinions);
  try {
    await logIn(channel, config);
    return await use(channel);
  } catch (error) {
    if (!(error instanceof GrpcError && CREDENTIAL_ERRORS.includes(error.details))) throw error;
    const advice = "give a user with the root role, by --join-user and --join-password-file or by --join-cert";
    throw new BootstrapError(`cannot join through ${endpoint}: ${error.details}: ${advice}`, { cause: error });
  } finally {
    channel.close();
  }
}

function dial(
  endpoint: string,
  config: MemberConfig,
  clock: Clock,
  secondOpinions?: SecondOpinionPolicy,
): Promise<GrpcChannel> {
  const { target, tls } = endpointAddress(endpoint.trim(), 2379);
  if (target === undefined) throw new Error("not a host and a port");
  return GrpcChannel.dial({
    clock,
    address: target,
    tls: tls === "always" ? dialTls(config, clock, secondOpinions) : undefined,
    dialTimeoutMs: DIAL_TIMEOUT_MS,
  });
}

function dialTls(config: MemberConfig, clock: Clock, secondOpinions?: SecondOpinionPolicy): DialTls {
  try {
    return clientTls(
      { ...joinTlsFiles(config), serverName: "", insecureSkipVerify: config.joinInsecureSkipTlsVerify },
      clock,
      secondOpinions,
    );
  } catch (error) {
    if (!(error instanceof TlsSettingsError)) throw error;
    throw new BootstrapError(`cannot join: ${error.message}`, { cause: error });
  }
}

async function logIn(channel: GrpcChannel, config: MemberConfig): Promise<void> {
  if (config.joinUser === "") return;
  const request = rpc.AuthenticateRequest.encode({
    name: config.joinUser,
    password: readPassword(config.joinPasswordFile),
  });
  try {
    const response = await channel.unary(rpc.AuthService.authenticate.path, request, {
      timeoutMs: requestTimeoutMs(config),
    });
    channel.setMetadata({ token: rpc.AuthenticateResponse.decode(response).token });
  } catch (error) {
    if (!(error instanceof GrpcError && error.details === ETCD_ERRORS.AuthNotEnabled.message)) throw error;
  }
}

/** The first line, in the encoding that a byte order mark names. Throws BootstrapError. */
export function readPassword(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new BootstrapError(`--join-password-file: ${readErrorText(path, error)}`, { cause: error });
  }
  const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
  const [password] = new TextDecoder(encoding).decode(bytes).split(/[\r\n]/, 1);
  if (!password) throw new BootstrapError(`--join-password-file: the first line of ${path} is empty`);
  return password;
}
