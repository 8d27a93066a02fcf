/** Asks every member of a cluster about its clients, and adds up the responses. */
import { idHex } from "../../base/bytes.ts";
import type { ClusterClient, ClusterLoad, MemberLoad, MissingMember } from "../../base/client-load.ts";
import { clientKey, heaviestFirst, RESOURCES_SHOWN, sumOfLoads } from "../../base/client-load.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { asEtcdError } from "../../client/errors.ts";
import { EtcdClient, type EtcdClientOptions } from "../../client/etcd-client.ts";

type Failure = Omit<MissingMember, "member">;
type Response = MemberLoad | Failure;

interface Listed {
  readonly id: string;
  readonly name: string;
  readonly urls: readonly string[];
}

const UNSUPPORTED =
  "stock etcd, gRPC proxies and etcd-ts up to 0.6 do not report clients, or their reads, watches and time";
const DENIED = "only a user who may read all keys sees the clients";
/** How long a report waits for a member that has failed before. Its call goes on, and ends that state. */
const RETRY_WAIT_MS = 200;
/** Stock etcd is asked this seldom, because it counts each unknown call as an error. */
const UNSUPPORTED_RETRY_MS = 60_000;

/** Makes a call again and again. After a failure, it does not hold up its caller for long. */
class Poll<T> {
  readonly #call: () => Promise<T>;
  #running: Promise<T | Failure> | undefined;
  #failure: Failure | undefined;
  #failedMs = 0;

  constructor(call: () => Promise<T>) {
    this.#call = call;
  }

  async next(): Promise<T | Failure> {
    const known = this.#failure;
    if (known?.kind === "unsupported" && performance.now() - this.#failedMs < UNSUPPORTED_RETRY_MS) return known;
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    if (known === undefined) return await this.#running;
    const { promise, resolve } = Promise.withResolvers<Failure>();
    const timer = setTimeout(resolve, RETRY_WAIT_MS, known);
    return await Promise.race([this.#running, promise]).finally(() => clearTimeout(timer));
  }

  async #run(): Promise<T | Failure> {
    try {
      const result = await this.#call();
      this.#failure = undefined;
      return result;
    } catch (error) {
      this.#failure = failureOf(error);
      this.#failedMs = performance.now();
      return this.#failure;
    }
  }
}

/** Connections and logins are reused between reports, until {@link close}. */
export class LoadReader {
  readonly #options: EtcdClientOptions;
  readonly #endpoints: readonly string[];
  readonly #list: Poll<Listed[]>;
  readonly #polls = new Map<string, Poll<MemberLoad>>();
  readonly #clients: EtcdClient[] = [];
  #members: readonly Listed[] = [];
  #isClosed = false;

  /** `client` is connected with `options`, and remains the caller's. */
  constructor(client: EtcdClient, options: EtcdClientOptions) {
    this.#options = options;
    this.#endpoints = client.endpoints;
    this.#list = new Poll(async () => {
      const members = await client.cluster.members({ linearizable: false });
      return members.map(({ id, name, clientURLs }) => ({ id: idHex(id), name: name || idHex(id), urls: clientURLs }));
    });
  }

  /** Never rejects. The user's endpoints go first, because behind a port-forward no advertised URL works. */
  async read(): Promise<ClusterLoad> {
    const [list, given] = await Promise.all([this.#list.next(), this.#askEach(this.#endpoints)]);
    if (Array.isArray(list)) this.#members = list.toSorted((a, b) => a.name.localeCompare(b.name));
    const loads = new Map(given.filter(isLoad).map((load) => [load.memberId, load]));
    const missingMembers = await Promise.all(
      // A member without client URLs has never started.
      this.#members
        .filter(({ id, urls }) => !loads.has(id) && urls.length > 0)
        .map(async ({ id, name, urls }): Promise<MissingMember[]> => {
          const ask = (url: string): Response | Promise<Response> =>
            given[this.#endpoints.indexOf(url)] ?? this.#ask(url);
          const responses = await Promise.all(urls.map(async (url) => await ask(url)));
          const own = responses.filter(isLoad).find(({ memberId }) => memberId === id);
          if (own !== undefined) loads.set(id, own);
          return own === undefined ? [{ member: name, ...mostTelling(responses) }] : [];
        }),
    ).then((lists) => lists.flat());
    if (this.#members.length === 0) {
      for (const [at, response] of given.entries())
        if (!isLoad(response)) missingMembers.push({ member: this.#endpoints[at]!, ...response });
      if (loads.size > 0 && !Array.isArray(list))
        missingMembers.push({ member: "any other member", kind: "failed", reason: `no member list: ${list.reason}` });
    }
    const nameOf = (id: string): string => this.#members.find((member) => member.id === id)?.name ?? id;
    return { ...mergeLoads([...loads].map(([id, load]) => [nameOf(id), load])), missingMembers };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  #askEach(urls: readonly string[]): Promise<Response[]> {
    return Promise.all(urls.map((url) => this.#ask(url)));
  }

  #ask(url: string): Promise<Response> {
    let poll = this.#polls.get(url);
    if (poll === undefined) {
      let client: EtcdClient | undefined;
      poll = new Poll(() => (client ??= this.#connect(url)).maintenance.clientLoad());
      this.#polls.set(url, poll);
    }
    return poll.next();
  }

  #connect(url: string): EtcdClient {
    if (this.#isClosed) throw new Error("the reader is closed");
    const { timeoutMs = 5000 } = this.#options;
    const client = new EtcdClient({ ...this.#options, endpoints: [url], timeoutMs });
    this.#clients.push(client);
    return client;
  }
}

function isLoad(response: Response): response is MemberLoad {
  return "clients" in response;
}

function mostTelling(responses: readonly Response[]): Failure {
  const failures = responses.filter((response): response is Failure => !isLoad(response));
  const shared: Failure = { kind: "failed", reason: "another member responds at its client URL" };
  return failures.find(({ kind }) => kind !== "failed") ?? failures[0] ?? shared;
}

function failureOf(error: unknown): Failure {
  const { code, kind, message } = asEtcdError(error);
  if (code === GrpcCode.Unimplemented) return { kind: "unsupported", reason: UNSUPPORTED };
  return kind === "PermissionDenied" ? { kind: "denied", reason: DENIED } : { kind: "failed", reason: message };
}

export function mergeLoads(
  loads: readonly (readonly [member: string, load: MemberLoad])[],
): Omit<ClusterLoad, "missingMembers"> {
  const all = loads.flatMap(([member, { clients }]) => clients.map((client) => ({ ...client, member })));
  const clients = Array.from(Map.groupBy(all.sort(heaviestFirst), clientKey).values(), (parts): ClusterClient => {
    const { name, address, userAgent } = parts[0]!;
    const resources = [...new Set(parts.flatMap((part) => part.resources))].slice(0, RESOURCES_SHOWN);
    return {
      name,
      address,
      userAgent,
      ...sumOfLoads(parts),
      resources,
      members: parts.map(({ member }) => member).sort(),
    };
  });
  return {
    clients: clients.sort(heaviestFirst),
    others: sumOfLoads(loads.map(([, { others }]) => others)),
    members: loads.map(([member]) => member).sort(),
  };
}

/** Keeps the heaviest clients, and adds the rest to `others`. */
export function limitClients(load: ClusterLoad, limit: number): ClusterLoad {
  const { clients, others } = load;
  return { ...load, clients: clients.slice(0, limit), others: sumOfLoads([others, ...clients.slice(limit)]) };
}
