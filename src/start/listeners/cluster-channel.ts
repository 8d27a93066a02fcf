/** Dials and logs in when a member acts as a client, either of a discovery service or of the cluster that it joins. */
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { joinHostPort } from "../../base/go/go-address.ts";
import type { Clock } from "../../base/io/clock.ts";
import { AuthenticateRequest, AuthenticateResponse, AuthService } from "../../base/proto/generated/rpc.ts";
import type { Problem } from "../../base/remedy/problem.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { connectionAdvice, type Hop, memberAsClient } from "../../wire/client/connection-advice.ts";
import type { EndpointAddress } from "../../wire/client/endpoint-address.ts";
import { type ChannelOptions, GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import type { DialTls } from "../../wire/socket/second-opinion.ts";
import { type ClientTlsFlags, clientTls } from "../../wire/tls/client-tls.ts";
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { TlsSettingsError } from "../../wire/tls/tls-settings.ts";

export interface ClusterTls {
  /** Whether the endpoint's URL scheme requires TLS, forbids it, or allows both. */
  readonly use: EndpointAddress["tls"];
  /** True to use TLS if the URL scheme allows both TLS and plain text. */
  readonly isPreferred: boolean;
  readonly flags: Omit<ClientTlsFlags, "serverName">;
  readonly secondOpinions: SecondOpinionPolicy | undefined;
  /** Builds the error message for unusable TLS files. */
  readonly refusal: (reason: string) => string;
  /** The remedy for unusable TLS files. Defaults to that for the --join-* flags. */
  readonly problem?: Problem;
  /** The flags that the error message names when the dial fails. Defaults to --join and the --join-* flags. */
  readonly hop?: Hop;
}

const JOIN_HOP = memberAsClient({ address: "--join (or its --advertise-client-urls)", prefix: "--join-" });
const JOIN_TLS: Problem = {
  summary: "a TLS file for the join cannot be used",
  remedy: [
    {
      text: "Check --join-cert, --join-key and --join-cacert: each file must exist, the member's user must have access to it, and the key must belong to the certificate.",
    },
  ],
};

/**
 * Connects to one endpoint. Rejects with GrpcError, or with BootstrapError for unusable TLS files, which no retry would
 * fix.
 */
export async function dialCluster(options: Omit<ChannelOptions, "tls">, tls: ClusterTls): Promise<GrpcChannel> {
  const loaded = tls.use === "always" || tls.isPreferred ? loadTls(tls, options.clock) : undefined;
  const secure = tls.use === "never" ? undefined : loaded;
  try {
    return await GrpcChannel.dial({ ...options, tls: secure });
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    const { code, details: reason, trailers, unprocessed } = error;
    const proxy = options.proxy && joinHostPort(options.proxy.host, options.proxy.port);
    const advice = connectionAdvice(
      { endpoint: "", reason, usesTls: secure !== undefined, proxy },
      tls.hop ?? JOIN_HOP,
    );
    throw new GrpcError({ code, message: `${reason}. The endpoint ${advice}`, trailers, unprocessed }, error.cause);
  }
}

function loadTls({ flags, secondOpinions, refusal, problem = JOIN_TLS }: ClusterTls, clock: Clock): DialTls {
  try {
    return clientTls({ ...flags, serverName: "" }, clock, secondOpinions);
  } catch (error) {
    if (!(error instanceof TlsSettingsError)) throw error;
    throw new BootstrapError(refusal(error.message), { cause: error, problem });
  }
}

/**
 * Logs in, so that later calls on `channel` carry the user's token. Succeeds without a token if authentication is off.
 * Rejects with GrpcError.
 */
export async function logIn(channel: GrpcChannel, user: AuthenticateRequest, timeoutMs: number): Promise<void> {
  try {
    const response = await channel.unary(AuthService.authenticate.path, AuthenticateRequest.encode(user), {
      timeoutMs,
    });
    channel.setMetadata({ token: AuthenticateResponse.decode(response).token });
  } catch (error) {
    if (!(error instanceof GrpcError && error.details === ETCD_ERRORS.AuthNotEnabled.message)) throw error;
  }
}
