/// <reference types="node" preserve="true" />
/**
 * `etcd-ts/server`: a member inside a program or a test.
 *
 *   const etcd = await startEtcd();                 // ephemeral ports, temporary folder
 *   ...                                             // etcd.clientUrl
 *   await etcd.close();                             // stops it and removes the temporary folder
 *
 * Everything that the program's flags say can be said in `config`, but for the log, which goes to `logger`. With TLS,
 * and a certificate made on the spot:
 *
 *   const clientTls = { autoTls: true };
 *   await startEtcd({ config: { clientTls, listenClientUrls: [hostUrl("https", "127.0.0.1:0")] } });
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { joinHostPort } from "../base/go/go-address.ts";
import { type GoUrl, hostUrl } from "../base/go/go-url.ts";
import { closeAfterFailure, withClosing } from "../io/closing.ts";
import { SILENT_LOGGER } from "../io/logger.ts";
import { NodeClock } from "../io/node/clock.ts";
import { NodeFileSystem } from "../io/node/file-system.ts";
import { NodeRandom } from "../io/node/random.ts";
import type { ServerConfig } from "./config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "./config/default-config.ts";
import { givenSettings, type StartEtcdOptions } from "./config/start-options.ts";
import { publish } from "./member/publication.ts";
import { startEtcdServer } from "./start/etcd-server.ts";

export { type GoUrl, hostUrl } from "../base/go/go-url.ts";
export type { LogFields, Logger, LogValue } from "../io/logger.ts";
export type {
  AutoCompactionConfig,
  DiscoveryConfig,
  FeatureName,
  LoggingConfig,
  LogLevel,
  LogRotationConfig,
  ServerConfig,
  TlsConfig,
  TlsVersion,
  TracingConfig,
} from "./config/config.ts";
export { DEFAULT_SERVER_CONFIG } from "./config/default-config.ts";
export type { PartialServerConfig, StartEtcdOptions } from "./config/start-options.ts";

/**
 * For a folder that goes with the member: nothing in it has to outlast a power failure, and many such members share the
 * memory of a process.
 */
const TEMPORARY: Partial<ServerConfig> = { unsafeNoFsync: true, backendCacheBytes: 16 << 20 };

/** A member that serves. */
export interface Etcd {
  /** `http://127.0.0.1:PORT`, unless the settings have it listen elsewhere. */
  readonly clientUrl: string;
  readonly port: number;
  readonly dataDir: string;
  /**
   * Resolves to the reason when the member has ended by itself: its disk failed, or its cluster removed it. It listens
   * no more then.
   */
  readonly ended: Promise<Error>;
  /** Stops the member. */
  close(): Promise<void>;
  /** The same as `close()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a member of a cluster of one. Resolves when it serves clients. Rejects with an error that names what does not
 * fit.
 */
export async function startEtcd(options: StartEtcdOptions = {}): Promise<Etcd> {
  const given = givenSettings(options);
  const keptDir = options.dataDir ?? given.dataDir;
  const isTemporary = keptDir === undefined;
  const dataDir = keptDir ?? (await mkdtemp(join(tmpdir(), "etcd-ts-")));
  const name = options.name ?? given.name ?? "default";
  const advertisePeerUrls = given.advertisePeerUrls ?? [hostUrl("http", "127.0.0.1:0")];
  const clientUrl = hostUrl("http", `127.0.0.1:${options.port ?? 0}`);
  const config: ServerConfig = {
    ...DEFAULT_SERVER_CONFIG,
    listenPeerUrls: [],
    listenClientUrls: [clientUrl],
    advertisePeerUrls,
    advertiseClientUrls: [clientUrl],
    initialCluster: advertisePeerUrls.map(({ text }) => `${name}=${text}`).join(","),
    ...(isTemporary ? TEMPORARY : {}),
    ...given,
    name,
    // The program may change its working directory.
    dataDir: resolve(dataDir),
    walDir: given.walDir ? resolve(given.walDir) : "",
  };
  const logger = options.logger ?? SILENT_LOGGER;
  const folder = {
    async close(): Promise<void> {
      if (isTemporary) await rm(dataDir, { recursive: true, force: true });
    },
  };
  try {
    const server = await startEtcdServer(config, {
      clock: new NodeClock(),
      random: new NodeRandom(),
      fileSystem: new NodeFileSystem({ log: logger, isPrivate: isTemporary }),
      logger,
    });
    const port = server.clientPorts[0] ?? 0;
    const close = (): Promise<void> => withClosing(folder, () => server.close());
    const url = reachableUrl(config.listenClientUrls[0] ?? clientUrl, port);
    const ended = server.ended.then(async (reason) => {
      // What fails in it is for who calls close().
      await server.close().catch(() => undefined);
      return reason;
    });
    // Clients take the members' own URLs as endpoints, and which port it got was not known when the member told the
    // cluster of itself.
    const isPortUnknown = config.advertiseClientUrls.some((advertised) => advertised.port === "0");
    if (isPortUnknown && !(await publish(server.running.member, [url]))) throw await ended;
    return { clientUrl: url, port, dataDir, ended, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await closeAfterFailure(folder);
    throw error;
  }
}

/** Where a client in this machine finds what listens there: on all addresses is also on 127.0.0.1. */
function reachableUrl({ scheme, host, hostname, path }: GoUrl, port: number): string {
  if (scheme === "unix" || scheme === "unixs") return `${scheme}://${host}${path}`;
  const isAnywhere = ["", "0.0.0.0", "::", "localhost"].includes(hostname);
  return `${scheme}://${joinHostPort(isAnywhere ? "127.0.0.1" : hostname, port)}`;
}
