/**
 * The client: connections, calls, watches and leases of one program.
 *
 *   await using client = new EtcdClient({ endpoints: ["http://127.0.0.1:2379"] });
 *   await client.put("greeting", "hello");
 *   const greeting = await client.get("greeting");       // greeting?.value === "hello"
 *
 * Nothing is connected until the first call. `close()` ends everything: open calls, watches and waiting readers reject
 * with kind `ClientClosed`; leases are left to end by themselves.
 */

import type { ConnectionOptions } from "node:tls";
import { EMPTY_BYTES } from "../base/bytes.ts";
import { splitUrlList } from "../base/text/url-list.ts";
import type { Clock, Timer } from "../io/clock.ts";
import { NodeClock } from "../io/node/clock.ts";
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

/** How a client connects and what it tries. */
export interface EtcdClientOptions {
  /**
   * `127.0.0.1:2379`, `http://host:2379`, `https://host:2379`, `unix:///path`; calls go round them. Default:
   * `127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /**
   * As node:tls takes it: `ca`, `cert`, `key`, `servername`, `rejectUnauthorized`. Set: TLS for every endpoint but
   * `http://`.
   */
  readonly tls?: ConnectionOptions | undefined;
  readonly auth?: Credentials | undefined;
  /** For a connection to be made, in milliseconds; default 5000. A longer one also holds for a login. */
  readonly dialTimeoutMs?: number | undefined;
  /** For each call with its retries; default: none. */
  readonly timeoutMs?: number | undefined;
  /** Attempts of a call that may be repeated; default 100, as clientv3. 1: no retries. */
  readonly attemptsMax?: number | undefined;
  /** Between two attempts; default 25. */
  readonly retryDelayMs?: number | undefined;
  /**
   * Asks a connection for a sign of life when nothing came for so long; default 30000. 0: never. The server's minimum
   * is 5000.
   */
  readonly keepaliveIntervalMs?: number | undefined;
  /** Breaks the connection when no sign came for so long; default 10000. */
  readonly keepaliveTimeoutMs?: number | undefined;
  /**
   * Takes the members' client URLs as endpoints, every so many milliseconds. 0 or absent: never. See
   * {@link EtcdClient.syncEndpoints}.
   */
  readonly syncIntervalMs?: number | undefined;
  /** Largest answer in bytes; default 2 GiB. With a limit, watches ask for fragments, which etcd is slow to cut. */
  readonly messageBytesMax?: number | undefined;
  /** Watches move to another member when theirs has lost its leader; default true. */
  readonly requireLeader?: boolean | undefined;
  /** A prefix before every key, but for those in permissions. */
  readonly namespace?: string | Uint8Array | undefined;
  /** For tests. */
  readonly clock?: Clock | undefined;
  /**
   * @internal The gRPC proxy is a program: unlike a library, its clients follow HTTPS_PROXY and trust what the machine
   * trusts.
   */
  readonly machine?: MachineSettings | undefined;
  /** Hears of failures of the periodic sync. */
  readonly onSyncError?: ((error: EtcdError) => void) | undefined;
}

const DIAL_TIMEOUT_MS = 5000;
const ATTEMPTS_MAX = 100;
const RETRY_DELAY_MS = 25;
const KEEPALIVE_INTERVAL_MS = 30_000;
const KEEPALIVE_TIMEOUT_MS = 10_000;
/** The least of each option that is a number. A timeout of 0 is refused: some mean no limit by it. */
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

/** With a name that was passed over, a client would talk to the default endpoint, or outside its namespace. */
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
 * A client of a cluster. It connects when it is first used, goes round its endpoints, and repeats what may be repeated.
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

  /** Throws TypeError for an unknown option, for text that is no endpoint, and for a number that cannot work. */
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
        userAgent: "etcd-ts-client",
        messageBytesMax: options.messageBytesMax ?? undefined,
      },
      parseEndpoints(options.endpoints ?? "127.0.0.1:2379", tlsGiven),
    );
    if (options.machine?.token) pool.setMetadata({ token: options.machine.token });
    const tokens =
      options.auth === undefined ? undefined : new TokenKeeper(pool, options.auth, options.machine?.otherPasswords);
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

  /** Calls go to these from now on. Throws TypeError for text that is no endpoint. */
  setEndpoints(endpoints: string | readonly string[]): void {
    this.#caller.pool.setEndpoints(parseEndpoints(endpoints, this.#tlsGiven));
  }

  /** Takes the client URLs of all voting members that have started as endpoints. */
  async syncEndpoints(options: CallOptions = {}): Promise<readonly string[]> {
    const members = await this.cluster.members(options);
    const urls = members.filter((member) => member.name !== "" && !member.isLearner).flatMap((m) => m.clientURLs);
    if (urls.length > 0) this.setEndpoints(urls);
    return this.endpoints;
  }

  /** Ends all calls, watches and renewals, and closes the connections. */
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
  // Twice the same would be two connections.
  return [...new Map(parsed.map((endpoint) => [endpoint.text, endpoint])).values()];
}
