/**
 * `etcd gateway start`: validates its flags and starts the TCP gateway, which runs until the process is terminated. As
 * in etcd, validation errors go to stdout, with exit status 1.
 * Source of behaviour: etcd server/etcdmain/gateway.go.
 */

import { EndpointPicker, type SrvRecord } from "../../apps/proxy/gateway/endpoint-picker.ts";
import { listenTarget, TcpGateway } from "../../apps/proxy/gateway/tcp-gateway.ts";
import { splitHostPort } from "../../base/go/go-address.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parseGoUrl } from "../../base/go/go-url.ts";
import { redactUrls } from "../../etcd/member/config/options/secrets.ts";
import { listenErrorText } from "../../wire/socket/bind-host.ts";
import type { CommandSpec } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import type { ServerLogger } from "../log/zap-logger.ts";
import { announceReady, type ProxyContext } from "./proxy-context.ts";
import { proxyEndpoints } from "./proxy-endpoints.ts";
import { ProxyStartError, startOrExit } from "./start-error.ts";

export function gatewayCommand(proxyContext: ProxyContext): CommandSpec {
  return {
    use: "gateway <subcommand>",
    short: "gateway related command",
    commands: [
      {
        use: "start",
        short: "start the gateway",
        flags: [
          {
            name: "listen-addr",
            refusesSecondValue: true,
            kind: "string",
            default: "127.0.0.1:23790",
            usage: "listen address",
          },
          {
            name: "discovery-srv",
            kind: "string",
            default: "",
            usage: "DNS domain used to bootstrap initial cluster",
          },
          {
            name: "discovery-srv-name",
            kind: "string",
            default: "",
            usage: "service name to query when using DNS discovery",
          },
          { name: "insecure-discovery", kind: "bool", default: "false", usage: "accept insecure SRV records" },
          {
            name: "trusted-ca-file",
            kind: "string",
            default: "",
            usage:
              "path to the client server TLS CA file for verifying the discovered endpoints when discovery-srv is provided.",
          },
          {
            name: "endpoints",
            kind: "stringSlice",
            default: "[127.0.0.1:2379]",
            usage: "comma separated etcd cluster endpoints",
          },
          {
            name: "retry-delay",
            kind: "duration",
            default: "1m0s",
            usage: "duration of delay before retrying failed endpoints",
          },
        ],
        run: ({ flags }) => {
          const logger = proxyContext.openLogger("info");
          return startOrExit(startGateway(flags, proxyContext, logger), logger, proxyContext);
        },
      },
    ],
  };
}

const refusal = (text: string): ProxyStartError => new ProxyStartError("stdout", text);

/** Resolves once the gateway is listening. */
async function startGateway(flags: FlagSet, proxyContext: ProxyContext, logger: ServerLogger): Promise<void> {
  logger.with({ caller: "etcdmain/gateway.go" }).info("Running: ", { args: proxyContext.commandLine.map(redactUrls) });
  const trustedCaFile = flags.text("trusted-ca-file");
  if (trustedCaFile !== "" && flags.text("discovery-srv") === "")
    logger.warn("--trusted-ca-file has no effect without --discovery-srv: the gateway passes TLS through");
  const { endpoints, records: discovered } = await proxyEndpoints(flags, trustedCaFile, proxyContext, logger);
  const records = discovered.length > 0 ? discovered : endpoints.map(withoutScheme).map(recordOf);
  const listenAddress = flags.text("listen-addr");
  const own = await ownAddresses(listenAddress, proxyContext);
  for (const record of records) await checkNoLoop(record, own, listenAddress, proxyContext);
  if (endpoints.length === 0) throw refusal("no endpoints found\n");

  const gateway = new TcpGateway({
    picker: new EndpointPicker(records, proxyContext.random),
    retryDelayMs: flags.durationMs("retry-delay"),
    clock: proxyContext.clock,
    logger: logger.with({ caller: "tcpproxy/userspace.go" }),
  });
  try {
    const target = listenTarget(listenAddress);
    if (target === undefined) throw new Error("invalid port");
    await gateway.listen(target.host, target.port);
  } catch (error) {
    throw new Error(listenErrorText(listenAddress, error), { cause: error });
  }
  announceReady(logger);
  gateway.monitor();
}

/** Returns the `host:port` of a URL. Other text is returned unchanged. */
function withoutScheme(endpoint: string): string {
  const parsed = parseGoUrl(endpoint);
  return parsed.ok && parsed.url.host !== "" ? parsed.url.host : endpoint;
}

/** DIVERGES: etcd drops what follows a port's digits, and dials port 0 for an invalid one. */
function recordOf(endpoint: string): SrvRecord {
  const parts = splitHostPort(endpoint);
  const port = parts.ok ? Number(/^(\d+)\/*$/.exec(parts.port)?.[1]) : 0;
  if (!parts.ok || !(port >= 1 && port <= 65535)) throw refusal(`error parsing endpoint ${goQuote(endpoint)}`);
  return { target: parts.host, port, priority: 0, weight: 0 };
}

interface OwnAddresses {
  readonly addresses: ReadonlySet<string>;
  readonly port: string;
}

async function ownAddresses(address: string, { lookupHost }: ProxyContext): Promise<OwnAddresses> {
  const parts = splitHostPort(address);
  if (!parts.ok) throw refusal(`failed to validate listen address: ${address}\n`);
  let found: readonly string[];
  try {
    found = await lookupHost(parts.host);
  } catch {
    throw refusal(`failed to resolve listen host: ${parts.host}\n`);
  }
  return { addresses: new Set(found), port: parts.port };
}

/**
 * Rejects an endpoint that resolves to the gateway's own address, which would forward connections in an endless loop.
 */
async function checkNoLoop(
  { target, port }: SrvRecord,
  own: OwnAddresses,
  listenAddress: string,
  { lookupHost }: ProxyContext,
): Promise<void> {
  let found: readonly string[];
  try {
    found = await lookupHost(target);
  } catch {
    throw refusal(`failed to resolve endpoint host: ${target}\n`);
  }
  if (String(port) !== own.port) return;
  const loop = found.find((address) => own.addresses.has(address));
  if (loop === undefined) return;
  throw refusal(
    `SRV or endpoint (${target}:${port}->${loop}:${port}) should not resolve to the gateway listen addr (${listenAddress})\n`,
  );
}
