/// <reference types="node" preserve="true" />
/**
 * `etcd-ts/server`: runs an etcd member inside a program or a test.
 *
 *   const etcd = await startEtcd();                 // ephemeral ports, temporary folder
 *   ...                                             // etcd.clientUrl
 *   await etcd.close();                             // stops it and removes the temporary folder
 *
 * `config` can set everything that the flags of the `etcd` program can, except for logging: log output goes to the
 * option `logger`. This example uses TLS with a generated certificate:
 *
 *   const clientTls = { autoTls: true };
 *   await startEtcd({ config: { clientTls, listenClientUrls: [hostUrl("https", "127.0.0.1:0")] } });
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { joinHostPort } from "../base/go/go-address.ts";
import { type GoUrl, hostUrl } from "../base/go/go-url.ts";
import { closeAfterFailure, withClosing } from "../base/io/closing.ts";
import { SILENT_LOGGER } from "../base/io/logger.ts";
import { NodeClock } from "../base/io/node/clock.ts";
import { NodeFileSystem } from "../base/io/node/file-system.ts";
import { NodeRandom } from "../base/io/node/random.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../etcd/member/config/default-config.ts";
import { givenSettings, type StartEtcdOptions } from "../etcd/member/config/start-options.ts";
import { publish } from "../etcd/member/publication.ts";
import { startEtcdServer } from "./etcd-server.ts";

export { type GoUrl, hostUrl } from "../base/go/go-url.ts";
export type { LogFields, Logger, LogValue } from "../base/io/logger.ts";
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
} from "../etcd/member/config/config.ts";
export { DEFAULT_SERVER_CONFIG } from "../etcd/member/config/default-config.ts";
export type { PartialServerConfig, StartEtcdOptions } from "../etcd/member/config/start-options.ts";

/**
 * The defaults for a member with a temporary data directory. Its data need not survive a power failure, and many such
 * members may share the memory of one process.
 */
const TEMPORARY: Partial<ServerConfig> = { unsafeNoFsync: true, backendCacheBytes: 16 << 20 };

/** A running embedded member. */
export interface Etcd {
  /** The URL for clients: `http://127.0.0.1:PORT`, unless `config.listenClientUrls` is set. */
  readonly clientUrl: string;
  readonly port: number;
  readonly dataDir: string;
  /**
   * Resolves to the cause if the member stops by itself, because its disk has failed or its cluster has removed it. Its
   * listeners are closed by then.
   */
  readonly ended: Promise<Error>;
  /** Stops the member. */
  close(): Promise<void>;
  /** The same as `close()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a member, by default as a single-member cluster. Resolves once it serves clients. Rejects with an error that
 * names the problem if an option is invalid or the start fails.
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
    // Use absolute paths, because the embedding program may change its working directory.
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
      fileSystem: new NodeFileSystem({ isPrivate: isTemporary }),
      logger,
    });
    const port = server.clientPorts[0] ?? 0;
    const close = (): Promise<void> => withClosing(folder, () => server.close());
    const url = reachableUrl(config.listenClientUrls[0] ?? clientUrl, port);
    const ended = server.ended.then(async (reason) => {
      // Ignore a failure here. It is reported to whoever calls `close()`.
      await server.close().catch(() => undefined);
      return reason;
    });
    // Publish the client URL again with the real port, which was unknown at the first publication. Clients use the
    // members' advertised URLs as endpoints.
    const isPortUnknown = config.advertiseClientUrls.some((advertised) => advertised.port === "0");
    if (isPortUnknown && !(await publish(server.running.member, [url]))) throw await ended;
    return { clientUrl: url, port, dataDir, ended, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await closeAfterFailure(folder);
    throw error;
  }
}

/** Returns the URL at which a local client reaches a listener. A listener on all addresses is reached at 127.0.0.1. */
function reachableUrl({ scheme, host, hostname, path }: GoUrl, port: number): string {
  if (scheme === "unix" || scheme === "unixs") return `${scheme}://${host}${path}`;
  const isAnywhere = ["", "0.0.0.0", "::", "localhost"].includes(hostname);
  return `${scheme}://${joinHostPort(isAnywhere ? "127.0.0.1" : hostname, port)}`;
}
