/**
 * The client, which owns a program's connections, calls, watches and leases.
 *
 *   await using client = new EtcdClient({ endpoints: ["http://127.0.0.1:2379"] });
 *   await client.put("greeting", "hello");
 *   const greeting = await client.get("greeting");       // greeting?.value === "hello"
 *
 * It connects on the first call. After `close()`, pending calls, watches and their readers reject with kind
 * `ClientClosed`. Leases are not revoked, and expire by themselves.
 */

import type { ConnectionOptions } from "node:tls";
import { EMPTY_BYTES } from "../base/bytes.ts";
import type { Clock, Timer } from "../base/io/clock.ts";
import { NodeClock } from "../base/io/node/clock.ts";
import { splitUrlList } from "../base/text/url-list.ts";
import { AuthClient } from "./admin/auth-client.ts";
import { ClusterClient } from "./admin/cluster-client.ts";
import { MaintenanceClient } from "./admin/maintenance-client.ts";
import { checkedNumber } from "./argument-checks.ts";
import type { CallOptions } from "./connection/call-options.ts";
import { Caller } from "./connection/caller.ts";
import { ConnectionPool, type MachineSettings } from "./connection/connection-pool.ts";
import { type Endpoint, parseEndpoint } from "./connection/endpoint.ts";
import { checkTlsOptions } from "./connection/tls-options.ts";
import { type Credentials, TokenKeeper } from "./connection/token-keeper.ts";
import { asEtcdError, type EtcdError } from "./errors.ts";
import { KeySpace } from "./key-space.ts";
import { KeyPrefix } from "./kv/key-range.ts";
import { toBytes } from "./kv/key-value.ts";
import { StreamSupport } from "./kv/range-iteration.ts";
import { LeaseClient } from "./lease/lease-client.ts";
import { LeaseKeeper } from "./lease/lease-keeper.ts";
import { WatchStreams } from "./watch/watch-streams.ts";

/** Connection, timeout and retry options of a client. */
export interface EtcdClientOptions {
  /**
   * The endpoints, used round-robin: `127.0.0.1:2379`, `http://host:2379`, `https://host:2379` or `unix:///path`.
   * Default `127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /**
   * Options of node:tls, such as `ca`, `cert`, `key`, `servername` and `rejectUnauthorized`. If set, every endpoint
   * except `http://` uses TLS.
   */
  readonly tls?: ConnectionOptions | undefined;
  readonly auth?: Credentials | undefined;
  /** Timeout for establishing a connection, in milliseconds. Default 5000. A larger value also applies to logins. */
  readonly dialTimeoutMs?: number | undefined;
  /** Default timeout in milliseconds for each call, including its retries. If absent, calls have no timeout. */
  readonly timeoutMs?: number | undefined;
  /** The maximum number of attempts for a retryable call. Default 100, as in clientv3. 1 disables retries. */
  readonly attemptsMax?: number | undefined;
  /** Delay between two attempts, in milliseconds. Default 25. */
  readonly retryDelayMs?: number | undefined;
  /**
   * Pings a connection after it has received nothing for this many milliseconds. Default 30000, and 0 disables pings.
   * The server's minimum is 5000.
   */
  readonly keepaliveIntervalMs?: number | undefined;
  /** Closes the connection if a ping gets no response within this many milliseconds. Default 10000. */
  readonly keepaliveTimeoutMs?: number | undefined;
  /**
   * Interval in milliseconds at which the endpoints are replaced by the members' client URLs. 0 or absent means never.
   * See {@link EtcdClient.syncEndpoints}.
   */
  readonly syncIntervalMs?: number | undefined;
  /**
   * The maximum response size in bytes. Default 2 GiB. If set, watches request fragmented responses, which etcd is slow
   * to produce.
   */
  readonly messageBytesMax?: number | undefined;
  /** If true, watches move to another member when their member loses its leader. Default true. */
  readonly requireLeader?: boolean | undefined;
  /** A prefix that is added to every key, except the keys in permissions. */
  readonly namespace?: string | Uint8Array | undefined;
  /** Replaces the system clock, for tests. */
  readonly clock?: Clock | undefined;
  /**
   * @internal Settings from the process's environment, such as HTTPS_PROXY and the machine's trusted CAs. The gRPC
   * proxy passes them to its internal clients. Other clients ignore the environment by default.
   */
  readonly machine?: MachineSettings | undefined;
  /** Called when the periodic endpoint sync fails. */
  readonly onSyncError?: ((error: EtcdError) => void) | undefined;
}

const DIAL_TIMEOUT_MS = 5000;
const ATTEMPTS_MAX = 100;
const RETRY_DELAY_MS = 25;
const KEEPALIVE_INTERVAL_MS = 30_000;
const KEEPALIVE_TIMEOUT_MS = 10_000;
/** The minimum of each numeric option. A timeout of 0 is rejected because some users would mean "no limit" by it. */
const MINIMA = {
  dialTimeoutMs: 1,
  timeoutMs: 1,
  attemptsMax: 1,
  retryDelayMs: 0,
  keepaliveIntervalMs: 0,
  keepaliveTimeoutMs: 1,
  syncIntervalMs: 0,
  messageBytesMax: 1,
} as const;
const OTHER_OPTIONS: Readonly<Record<Exclude<keyof EtcdClientOptions, keyof typeof MINIMA>, true>> = {
  endpoints: true,
  tls: true,
  auth: true,
  requireLeader: true,
  namespace: true,
  clock: true,
  machine: true,
  onSyncError: true,
};

/**
 * Rejects unknown options. If a misspelled one were ignored, the client could use the default endpoint or write outside
 * its namespace.
 */
function checkOptions(options: EtcdClientOptions): void {
  if (typeof options !== "object") throw new TypeError("a client takes an object of options, such as { endpoints }");
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(MINIMA, name) && !Object.hasOwn(OTHER_OPTIONS, name))
      throw new TypeError(`unknown option ${name}`);
  }
  for (const [name, min] of Object.entries(MINIMA))
    checkedNumber(name, options[name as keyof typeof MINIMA] ?? min, min);
  if (options.tls) checkTlsOptions(options.tls);
}

/**
 * A client of an etcd cluster. It connects on first use, spreads calls over its endpoints, and retries calls when that
 * is safe.
 *
 * ```ts
 * await using client = new EtcdClient({ endpoints: "http://127.0.0.1:2379" });
 * await client.put("greeting", "hello");
 * ```
 */
export class EtcdClient extends KeySpace {
  readonly cluster: ClusterClient;
  readonly maintenance: MaintenanceClient;
  readonly auth: AuthClient;
  readonly leases: LeaseClient;
  readonly #caller: Caller;
  readonly #tlsGiven: boolean;
  readonly #syncTimer: Timer | undefined;

  /** Throws TypeError for an unknown option, an invalid endpoint, or a number that is out of range. */
  constructor(options: EtcdClientOptions = {}) {
    checkOptions(options);
    const clock = options.clock ?? new NodeClock();
    const intervalMs = options.keepaliveIntervalMs ?? KEEPALIVE_INTERVAL_MS;
    const tlsGiven = options.tls !== undefined;
    const pool = new ConnectionPool(
      {
        clock,
        tls: options.tls,
        machine: options.machine,
        dialTimeoutMs: options.dialTimeoutMs ?? DIAL_TIMEOUT_MS,
        keepalive: { intervalMs, timeoutMs: options.keepaliveTimeoutMs ?? KEEPALIVE_TIMEOUT_MS },
        userAgent: options.machine?.userAgent ?? "etcd-ts-client",
        repeatsCalls: (options.attemptsMax ?? ATTEMPTS_MAX) > 2,
        messageBytesMax: options.messageBytesMax ?? undefined,
      },
      parseEndpoints(options.endpoints ?? "127.0.0.1:2379", tlsGiven),
    );
    if (options.machine?.token) pool.setMetadata({ token: options.machine.token });
    const tokens = options.auth === undefined ? undefined : new TokenKeeper(pool, options.auth);
    const caller = new Caller({
      clock,
      pool,
      tokens,
      timeoutMs: options.timeoutMs ?? undefined,
      attemptsMax: options.attemptsMax ?? ATTEMPTS_MAX,
      retryDelayMs: options.retryDelayMs ?? RETRY_DELAY_MS,
    });
    const keeper = new LeaseKeeper(caller);
    const watches = new WatchStreams(caller, { requireLeader: options.requireLeader ?? true });
    const prefix = new KeyPrefix(options.namespace === undefined ? EMPTY_BYTES : toBytes(options.namespace));
    const shared = { caller, watches, leases: keeper, streamSupport: new StreamSupport() };
    super(shared, prefix);
    this.cluster = new ClusterClient(caller);
    this.maintenance = new MaintenanceClient(caller);
    this.auth = new AuthClient(caller);
    this.leases = new LeaseClient(caller, keeper, prefix);
    this.#caller = caller;
    this.#tlsGiven = tlsGiven;
    const syncIntervalMs = options.syncIntervalMs ?? 0;
    this.#syncTimer =
      syncIntervalMs === 0
        ? undefined
        : clock.setRepeating(syncIntervalMs, () => {
            this.syncEndpoints().catch((error: unknown) => {
              if (!this.isClosed) options.onSyncError?.(asEtcdError(error));
            });
          });
  }

  get endpoints(): readonly string[] {
    return this.#caller.pool.endpoints.map(({ text }) => text);
  }

  get isClosed(): boolean {
    return this.#caller.isClosed;
  }

  /** Replaces the endpoints for all later calls. Throws TypeError for an invalid endpoint. */
  setEndpoints(endpoints: string | readonly string[]): void {
    this.#caller.pool.setEndpoints(parseEndpoints(endpoints, this.#tlsGiven));
  }

  /** Replaces the endpoints with the client URLs of all started voting members, and returns the endpoints. */
  async syncEndpoints(options: CallOptions = {}): Promise<readonly string[]> {
    const members = await this.cluster.members(options);
    const urls = members.filter((member) => member.name !== "" && !member.isLearner).flatMap((m) => m.clientURLs);
    if (urls.length > 0) this.setEndpoints(urls);
    return this.endpoints;
  }

  /** Cancels all calls and watches, stops renewing leases, and closes the connections. */
  async close(): Promise<void> {
    this.#syncTimer?.cancel();
    this.#caller.close();
    this.#caller.pool.close();
    await new Promise<void>((resolve) => this.#caller.clock.nextTurn(resolve));
  }

  /** The same as `close()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function parseEndpoints(endpoints: string | readonly string[], tlsGiven: boolean): Endpoint[] {
  const texts = typeof endpoints === "string" ? endpoints.split(",") : endpoints;
  const parsed = splitUrlList(texts).map((text) => parseEndpoint(text, tlsGiven));
  if (parsed.length === 0) throw new TypeError("a client needs an endpoint");
  // Remove duplicates, which would each get a connection.
  return [...new Map(parsed.map((endpoint) => [endpoint.text, endpoint])).values()];
}
