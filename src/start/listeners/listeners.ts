/**
 * Opens a server's listeners: for clients (gRPC and plain HTTP on one port), for peers and for metrics. As in etcd, a
 * URL's scheme determines whether its listener uses TLS (server/embed/serve.go, etcd.go).
 */
import { once } from "node:events";
import { joinHostPort } from "../../base/go/go-address.ts";
import { type GoUrl, isSecure } from "../../base/go/go-url.ts";
import type { Logger } from "../../base/io/logger.ts";
import { type Problem, ProblemError, type ProblemOptions, problem } from "../../base/remedy/problem.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import type { ListenAddress } from "../../wire/server/incoming-sockets.ts";
import { ReservedPort } from "../../wire/server/reserved-port.ts";
import type { Transport } from "../../wire/server/transport.ts";
import { bindHost, LISTENING, listenErrorText, socketErrorText, withoutMapping } from "../../wire/socket/bind-host.ts";
import type { ListenerTls } from "../../wire/socket/tls-context.ts";

/** File descriptors reserved for the WAL, the database, snapshots and peers (etcd: reservedInternalFDNum). */
const RESERVED_DESCRIPTORS = 150;

export const TOO_FEW_DESCRIPTORS: Problem = problem(
  "the limit on open files is too low",
  "Raise it with `ulimit -n 65536`, or with LimitNOFILE in the systemd unit.",
);

/**
 * Returns the maximum number of client connections for the process's file descriptor limit (0 if unknown). Clients must
 * not use up all descriptors: a member that cannot open a WAL file has to stop. Throws ListenError if the limit leaves
 * none for clients.
 */
export function clientConnectionsMax(descriptorLimit: number): number {
  if (descriptorLimit === 0) return Number.POSITIVE_INFINITY;
  if (descriptorLimit > RESERVED_DESCRIPTORS) return descriptorLimit - RESERVED_DESCRIPTORS;
  throw new ListenError(
    `file descriptor limit of etcd process is too low; please set higher (limit ${descriptorLimit}, needed more than ${RESERVED_DESCRIPTORS})`,
    { problem: TOO_FEW_DESCRIPTORS },
  );
}

/** A listener could not be opened. The message has etcd's format: operation, address and cause. */
export class ListenError extends ProblemError {
  override readonly name = "ListenError";
  readonly #url: GoUrl | undefined;

  constructor(message: string, options?: ProblemOptions & { readonly url?: GoUrl }) {
    super(message, options);
    this.#url = options?.url;
  }

  get url(): GoUrl | undefined {
    return this.#url;
  }
}

/** The listener that was opened for one URL. */
export interface Listening {
  readonly isSecure: boolean;
  /**
   * The bound address, for log messages: `127.0.0.1:2379` for `http://localhost:2379`, or the path of a Unix socket.
   */
  readonly address: string;
  /** The bound port. The system picks it if the URL has port 0. */
  readonly port: number;
}

/**
 * Opens listeners for a group of URLs, and returns them in the same order. URLs with the same address share a listener,
 * which accepts both TLS and plain text if their schemes differ. Rejects with ListenError.
 */
export async function listenAll(
  transport: Transport,
  urls: readonly GoUrl[],
  tls: ListenerTls | undefined,
  options: { readonly reusePort: boolean; readonly ports?: ReservedPorts },
): Promise<Listening[]> {
  const opened = new Map<string, { readonly host: string; readonly port: number }>();
  const all: Listening[] = [];
  for (const url of urls) {
    const key = addressText(url);
    let bound = opened.get(key);
    if (bound === undefined) {
      // Each URL with port 0 gets a port of its own.
      const sharing = url.port === "0" ? [url] : urls.filter((other) => addressText(other) === key);
      requireSocketPath(url);
      const alsoPlain = sharing.some((other) => !isSecure(other));
      try {
        const secured = sharing.some(isSecure) ? tls : undefined;
        const reserved = options.ports?.get(key);
        bound = await transport.listen(addressOf(url), secured, { alsoPlain, reusePort: options.reusePort, reserved });
      } catch (error) {
        throw new ListenError(urlErrorText(url, error), { cause: error, url });
      }
      if (url.port !== "0") opened.set(key, bound);
    }
    const address = url.scheme.startsWith("unix") ? key : joinHostPort(withoutMapping(bound.host), bound.port);
    all.push({ isSecure: isSecure(url), address, port: bound.port });
  }
  return all;
}

/** Throws ListenError if an HTTP-only client URL shares its address with a gRPC client URL. */
export function requireSeparate(grpcUrls: readonly GoUrl[], httpUrls: readonly GoUrl[]): void {
  for (const url of httpUrls) {
    if (url.port === "0" || !grpcUrls.some((other) => addressText(other) === addressText(url))) continue;
    throw new ListenError(
      `cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${url.text}`,
      { url },
    );
  }
}

/** Logs each client listener, and whether its traffic is encrypted. */
export function logServing(logger: Logger, listening: readonly Listening[], traffic: string): void {
  for (const { isSecure, address } of listening) {
    const fields = { traffic, address };
    if (isSecure) logger.info("serving client traffic securely", fields);
    else logger.info("serving client traffic insecurely; this is strongly discouraged!", fields);
  }
}

/** Logs, for each peer listener, that it has started or stopped serving. */
export function logPeerTraffic(
  logger: Logger,
  listening: readonly Listening[],
  what: "serving" | "stopped serving",
): void {
  for (const { address } of listening) logger.info(`${what} peer traffic`, { address });
}

/** Returns `host:port`, or the path of a Unix socket. */
function addressText(url: GoUrl): string {
  return url.scheme.startsWith("unix") ? url.host + url.path : url.host;
}

/** Ports that are bound but not served yet, keyed by `host:port`. */
export type ReservedPorts = ReadonlyMap<string, ReservedPort>;

type ListenConfig = Pick<
  ServerConfig,
  "listenPeerUrls" | "listenClientUrls" | "listenClientHttpUrls" | "listenMetricsUrls" | "socketReusePort"
>;

const WAITING_CONNECTIONS_MAX = 1024;

/**
 * Binds the TCP ports before any file is touched; {@link listenAll} serves them later. URLs of one group may share an
 * address. Unix sockets are skipped, because binding one would unlink the socket of a running member. Rejects with
 * ListenError.
 */
export async function reservePorts(
  config: ListenConfig,
  connectionsMax: number,
  logger: Logger,
): Promise<ReservedPorts> {
  const groups = [
    config.listenPeerUrls,
    config.listenClientUrls,
    config.listenClientHttpUrls,
    config.listenMetricsUrls,
  ];
  const share = Math.ceil(Math.min(connectionsMax, WAITING_CONNECTIONS_MAX) / groups.flat().length);
  const ports = new Map<string, ReservedPort>();
  for (const urls of groups) {
    const mayWait = urls === config.listenPeerUrls ? isRaftStream : undefined;
    for (const [key, url] of new Map(urls.map((each) => [addressText(each), each]))) {
      const address = addressOf(url);
      if ("socketPath" in address || address.port === 0) continue;
      const port = new ReservedPort({ connectionsMax: share, mayWait });
      try {
        port.server.listen({
          port: address.port,
          host: bindHost(address.host),
          ...LISTENING,
          reusePort: config.socketReusePort,
        });
        await once(port.server, "listening");
      } catch (error) {
        closePorts(ports);
        throw new ListenError(urlErrorText(url, error), { cause: error, url });
      }
      port.server.on("error", (error) => logger.warn("listener failed", { error: error.message }));
      ports.set(key, port);
    }
  }
  return ports;
}

export function closePorts(ports: ReservedPorts): void {
  for (const port of ports.values()) port.close();
}

/**
 * Only Raft streams may wait on a peer port that is bound but not served yet. DIVERGES: in etcd every peer request
 * waits. Members that start together ask each other for member lists and hashes before they serve peers, and each of
 * those requests would time out.
 */
function isRaftStream(first: Buffer): boolean {
  return first.includes("GET /raft/stream/");
}

function addressOf(url: GoUrl): ListenAddress {
  if (url.scheme === "unix" || url.scheme === "unixs") return { socketPath: addressText(url) };
  return {
    host: url.hostname === "" ? "0.0.0.0" : url.hostname,
    // An empty port, as in `127.0.0.1:`, becomes 0 (any port), as in Go.
    port: Number(url.port),
  };
}

/** The longest Unix socket path, excluding the terminating NUL. Node would truncate a longer path and listen there. */
const SOCKET_PATH_BYTES_MAX = process.platform === "linux" ? 107 : 103;

function requireSocketPath(url: GoUrl): void {
  if (!url.scheme.startsWith("unix") || Buffer.byteLength(addressText(url)) <= SOCKET_PATH_BYTES_MAX) return;
  throw new ListenError(`listen unix ${addressText(url)}: bind: invalid argument`, { url });
}

function urlErrorText(url: GoUrl, error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  if (code === "ERR_SOCKET_BAD_PORT") return `listen tcp: address ${url.port}: invalid port`;
  return url.scheme.startsWith("unix") ? socketErrorText(addressText(url), error) : listenErrorText(url.host, error);
}
