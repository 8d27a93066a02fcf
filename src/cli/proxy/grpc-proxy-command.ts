/**
 * `etcd grpc-proxy start`: validates its flags and starts the proxy, with etcd's log lines and error messages. Errors
 * exit with status 1.
 * Source of behaviour: etcd server/etcdmain/grpc_proxy.go.
 */

import { once } from "node:events";
import { createServer } from "node:net";
import { hostname } from "node:os";
import { listenTarget } from "../../apps/proxy/gateway/tcp-gateway.ts";
import { GrpcProxy, type GrpcProxyOptions } from "../../apps/proxy/grpc/grpc-proxy.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { splitHostPort } from "../../base/go/go-address.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { isSecure, parseGoUrl } from "../../base/go/go-url.ts";
import { TLS_VERSIONS, type TlsVersion } from "../../etcd/member/config/config.ts";
import { CERTIFICATE_OPTIONS } from "../../etcd/member/config/options/certificates.ts";
import { clientIntervalMs, serverIntervalMs } from "../../wire/http2/keepalive.ts";
import type { ListenAddress } from "../../wire/server/incoming-sockets.ts";
import { bindHost, LISTENING, listenErrorText, socketErrorText } from "../../wire/socket/bind-host.ts";
import { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import type { TlsPlatform } from "../../wire/tls/tls-settings.ts";
import type { CommandSpec } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { CommandExit } from "../cobra/program.ts";
import type { ServerLogger } from "../log/zap-logger.ts";
import { GRPC_PROXY_FLAGS } from "./grpc-proxy-flags.ts";
import { clusterTls, type OwnTls, ownDialTls, ownListenerTls, ownTlsSettings, schemeTls } from "./grpc-proxy-tls.ts";
import { announceReady, type ProxyContext } from "./proxy-context.ts";
import { proxyEndpoints } from "./proxy-endpoints.ts";
import { ProxyStartError, startOrExit } from "./start-error.ts";

const SECOND_OPINION = CERTIFICATE_OPTIONS.tlsSecondOpinion;

export function grpcProxyCommand(proxyContext: ProxyContext): CommandSpec {
  return {
    use: "grpc-proxy <subcommand>",
    short: "grpc-proxy related command",
    commands: [
      {
        use: "start",
        short: "start the grpc proxy",
        flags: [...GRPC_PROXY_FLAGS, { ...SECOND_OPINION, usage: SECOND_OPINION.help, isExtension: true }],
        run: ({ flags }) => startGrpcProxy(flags, proxyContext),
      },
    ],
  };
}

const SEND_BYTES_DEFAULT = 2 * 1024 * 1024;
const RECEIVE_BYTES_DEFAULT = 2 ** 31 - 1;

const refusal = (text: string): ProxyStartError => new ProxyStartError("stderr", text);

async function startGrpcProxy(flags: FlagSet, proxyContext: ProxyContext): Promise<void> {
  const reason = grpcProxyRefusal(flags);
  if (reason !== undefined) {
    proxyContext.stderr(`${reason}\n`);
    throw new CommandExit(1, undefined);
  }
  const logger = proxyContext.openLogger(flags.bool("debug") ? "debug" : "info");
  return startOrExit(serve(flags, proxyContext, logger), logger, proxyContext);
}

/** Resolves once the proxy is serving. */
async function serve(flags: FlagSet, proxyContext: ProxyContext, root: ServerLogger): Promise<void> {
  const logger = root.with({ caller: "etcdmain/grpc_proxy.go" });
  const secondOpinions = new SecondOpinionPolicy(flags.bool(SECOND_OPINION.name), logger);
  const platform: TlsPlatform = { clock: proxyContext.clock, random: proxyContext.random, logger, secondOpinions };
  const own = orThrow(
    () => ownTlsSettings(flags, platform),
    (reason) => refusal(`${goLogTime(proxyContext.clock.wallNow())} ${reason}\n`),
  );
  if (own !== undefined) logger.info("gRPC proxy server TLS", { "tls-info": own.text });
  const address = flags.text("listen-addr");
  const listen = await probe(address);
  const listenTls =
    own &&
    orThrow(
      () => ownListenerTls(own, address, platform, false),
      (reason) => {
        logger.fatal("failed to create TLS listener", { error: reason });
        return new CommandExit(1, undefined);
      },
    );
  logger.info("listening for gRPC proxy client requests", { address });

  const cluster = await clusterOptions(flags, proxyContext, platform);
  const ownTls = own && ownDialTls(own, platform);
  const advertiseClientUrl = flags.text("advertise-client-url");
  if (advertiseClientUrl !== "")
    logger.info("create proxy client", { grpcProxyAdvertiseClientURL: advertiseClientUrl });
  if (flags.bool("enable-pprof")) logger.info("gRPC proxy enabled pprof", { path: "/debug/pprof" });
  const metrics = await metricsOptions(flags, own, platform);
  if (metrics !== undefined) logger.info("gRPC proxy listening for metrics", { address: metrics.text });
  try {
    await GrpcProxy.start(
      {
        ...cluster,
        listen,
        listenTls,
        keepalive: {
          intervalMs: serverIntervalMs(flags.durationMs("grpc-keepalive-interval")),
          timeoutMs: flags.durationMs("grpc-keepalive-timeout"),
          minTimeMs: flags.durationMs("grpc-keepalive-min-time"),
        },
        concurrentStreamsMax: flags.number("max-concurrent-streams") || Number.POSITIVE_INFINITY,
        advertiseClientUrl,
        ownTls,
        schemeTls: schemeTls(platform),
        resolverPrefix: flags.text("resolver-prefix"),
        resolverTtlSeconds: flags.number("resolver-ttl"),
        hostName: hostname(),
        namespace: flags.text("namespace"),
        leasingPrefix: flags.text("experimental-leasing-prefix"),
        keepsOrder: flags.bool("experimental-serializable-ordering"),
        logsMessages: flags.bool("experimental-enable-grpc-logging"),
        enablePprof: flags.bool("enable-pprof"),
        metrics,
      },
      { clock: proxyContext.clock, logger, secondOpinions },
    );
  } catch (error) {
    const { code, address: failed = "" } = error as NodeJS.ErrnoException & { address?: string };
    if (code === undefined) throw error;
    const isSocket = metrics !== undefined && "socketPath" in metrics.listen && metrics.listen.socketPath === failed;
    throw new Error(isSocket ? socketErrorText(failed, error) : listenErrorText(address, error), { cause: error });
  }
  logger.info("started gRPC proxy", { address });
  announceReady(root);
  if (metrics !== undefined) logger.info("gRPC proxy server metrics URL serving");
}

type ClusterOptions = Pick<
  GrpcProxyOptions,
  "endpoints" | "clusterTls" | "clusterKeepalive" | "sendBytesMax" | "receiveBytesMax" | "syncIntervalMs"
>;

async function clusterOptions(
  flags: FlagSet,
  proxyContext: ProxyContext,
  platform: TlsPlatform,
): Promise<ClusterOptions> {
  const { logger } = platform;
  const { endpoints } = await proxyEndpoints(flags, flags.text("cacert"), proxyContext, logger);
  const tls = clusterTls(flags, endpoints, platform);
  if (flags.bool("insecure-skip-tls-verify"))
    logger.warn(
      "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS certificates. This option should be enabled only for testing purposes.",
    );
  if (tls?.text !== undefined) logger.info("gRPC proxy client TLS", { "tls-info": tls.text });
  if (endpoints.length === 0) throw refusal("etcdclient: no available endpoints\n");
  const sendBytes = flags.number("max-send-bytes");
  const receiveBytes = flags.number("max-recv-bytes");
  if (receiveBytes > 0 && sendBytes > receiveBytes)
    throw refusal(
      `gRPC message recv limit (${receiveBytes} bytes) must be greater than send limit (${sendBytes} bytes)\n`,
    );
  return {
    endpoints,
    clusterTls: tls?.options,
    clusterKeepalive: {
      intervalMs: clientIntervalMs(flags.durationMs("dial-keepalive-time")),
      timeoutMs: flags.durationMs("dial-keepalive-timeout"),
      permitWithoutStream: flags.bool("permit-without-stream"),
    },
    sendBytesMax: sendBytes > 0 ? sendBytes : SEND_BYTES_DEFAULT,
    receiveBytesMax: receiveBytes > 0 ? receiveBytes : RECEIVE_BYTES_DEFAULT,
    syncIntervalMs: flags.durationMs("endpoints-auto-sync-interval"),
  };
}

async function metricsOptions(
  flags: FlagSet,
  own: OwnTls | undefined,
  platform: TlsPlatform,
): Promise<(NonNullable<GrpcProxyOptions["metrics"]> & { readonly text: string }) | undefined> {
  const text = flags.text("metrics-addr");
  if (text === "") return undefined;
  const parsed = parseGoUrl(text);
  if (!parsed.ok) throw refusal(`cannot parse ${goQuote(text)}`);
  const { scheme, host } = parsed.url;
  const isOverTls = isSecure(parsed.url);
  const withoutCertificate = `cannot listen on TLS for ${host}: KeyFile and CertFile are not presented\n`;
  if (isOverTls && own === undefined) throw refusal(withoutCertificate);
  const listen = scheme.startsWith("unix") ? { socketPath: host + parsed.url.path } : await probe(host);
  const tls = isOverTls && own !== undefined ? ownListenerTls(own, host, platform, true) : undefined;
  return { listen, tls, text: parsed.url.text };
}

/** Binds the address and releases it again, so that an address in use is reported before later errors. */
async function probe(address: string): Promise<ListenAddress> {
  const parts = splitHostPort(address);
  if (!parts.ok) throw refusal(`listen tcp: ${parts.reason}\n`);
  const target = listenTarget(address);
  if (target === undefined) throw refusal(`listen tcp: lookup tcp/${parts.port}: unknown port\n`);
  const listen = { host: target.host === "" ? "0.0.0.0" : target.host, port: target.port };
  if (listen.port === 0) return listen;
  const server = createServer();
  try {
    server.listen({ port: listen.port, host: bindHost(listen.host), ...LISTENING });
    await once(server, "listening");
  } catch (error) {
    throw refusal(`${listenErrorText(address, error)}\n`);
  }
  server.close();
  await once(server, "close");
  return listen;
}

/** Calls `make`. If it throws, throws the error that `errorFor` builds from its message. */
function orThrow<T>(make: () => T, errorFor: (reason: string) => Error): T {
  try {
    return make();
  } catch (error) {
    throw errorFor(reasonOf(error));
  }
}

/** Formats a time as Go's log package does. */
function goLogTime(wallMs: number): string {
  const at = new Date(wallMs);
  const two = (value: number): string => String(value).padStart(2, "0");
  const date = `${at.getFullYear()}/${two(at.getMonth() + 1)}/${two(at.getDate())}`;
  return `${date} ${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
}

/**
 * Validates the flags before anything is opened (checkArgs in etcd's grpc_proxy.go). Returns an error message, or
 * undefined if they are valid.
 */
function grpcProxyRefusal(flags: FlagSet): string | undefined {
  const prefix = flags.text("resolver-prefix");
  const ttl = flags.number("resolver-ttl");
  if (prefix !== "" && ttl < 1) return `invalid resolver-ttl ${ttl}`;
  if (prefix === "" && ttl > 0) return `invalid resolver-prefix ${goQuote(prefix)}`;
  if (prefix !== "" && flags.text("advertise-client-url") === "") return `invalid advertise-client-url ""`;
  if (flags.bool("auto-tls") && flags.number("self-signed-cert-validity") === 0)
    return "selfSignedCertValidity is invalid,it should be greater than 0";
  const least = flags.text("tls-min-version");
  const most = flags.text("tls-max-version");
  for (const [flag, version] of [
    ["tls-min-version", least],
    ["tls-max-version", most],
  ] as const)
    if (!isTlsVersion(version))
      return `${flag} is invalid: unexpected TLS version ${goQuote(version)} (must be one of: TLS1.2, TLS1.3)`;
  if (most !== "" && least > most) return `min version (${least}) is greater than max version (${most})`;
  if (least === "TLS1.3" && flags.list("listen-cipher-suites").length > 0)
    return "cipher suites cannot be configured when only TLS1.3 is enabled";
  // DIVERGES: etcd starts, and asks no client for a certificate.
  if (flags.text("client-crl-file") !== "" && flags.text("trusted-ca-file") === "")
    return "--client-crl-file protects nothing: clients are asked for a certificate only with --trusted-ca-file";
  return undefined;
}

function isTlsVersion(text: string): text is TlsVersion {
  return TLS_VERSIONS.includes(text);
}
