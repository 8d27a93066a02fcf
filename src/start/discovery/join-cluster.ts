/**
 * Registers a new member with a discovery service, and waits for the other members (etcd
 * server/etcdserver/api/v3discovery/discovery.go, JoinCluster). Failed requests to the service are retried forever.
 */
import { idHex } from "../../base/bytes.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { type Clock, sleep } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { DiscoveryConfig } from "../../etcd/member/config/config.ts";
import { DISCOVERY_PROBLEM } from "../../etcd/member/config/member-place.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import type { WithSecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { DiscoveryService, type RegistryEntry } from "./discovery-service.ts";
import { memberKey, membersPrefix, parseClusterSize, RegisteredMembers, sizeKey } from "./registered-members.ts";

const EXPONENTIAL_RETRIES_MAX = 8;

/** The discovery service responded, but its contents do not allow this member to join, as when the cluster is full. */
export class DiscoveryError extends BootstrapError {
  /** The reason in the wording of etcd's discovery package, with the prefix `discovery: `. */
  readonly reason: string;

  constructor(reason: string) {
    super(`failed to join discovery cluster (discovery: ${reason})`, { problem: DISCOVERY_PROBLEM });
    this.reason = `discovery: ${reason}`;
  }
}

interface ClusterView {
  readonly members: RegisteredMembers;
  readonly size: number;
  readonly revision: number;
}

/**
 * Registers the member's ID and URLs ("name=url,name=url"), and waits until the cluster is complete. Resolves to a
 * value for --initial-cluster. Rejects with {@link DiscoveryError}.
 */
export async function joinByDiscovery(
  config: DiscoveryConfig,
  member: { readonly id: bigint; readonly urls: string },
  platform: { readonly clock: Clock; readonly logger: Logger } & WithSecondOpinionPolicy,
): Promise<string> {
  const logger = platform.logger.with({
    "discovery-token": config.token,
    "discovery-endpoints": config.endpoints.join(","),
  });
  const service = new DiscoveryService(config, platform.clock, platform.secondOpinions);
  try {
    const joining = new DiscoveryJoin(config.token, member, service, platform.clock, logger);
    const cluster = await joining.join();
    logger.info("discovery joined cluster successfully", { cluster });
    return cluster;
  } catch (error) {
    logger.error("discovery failed to join cluster", {
      cluster: "",
      error: error instanceof DiscoveryError ? error.reason : String(error),
    });
    throw error;
  } finally {
    service.close();
  }
}

class DiscoveryJoin {
  readonly #token: string;
  readonly #member: { readonly id: bigint; readonly urls: string };
  readonly #service: DiscoveryService;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #retries = 0;

  constructor(
    token: string,
    member: { readonly id: bigint; readonly urls: string },
    service: DiscoveryService,
    clock: Clock,
    logger: Logger,
  ) {
    this.#token = token;
    this.#member = member;
    this.#service = service;
    this.#clock = clock;
    this.#logger = logger;
  }

  async join(): Promise<string> {
    await this.#checkCluster();
    await this.#register();
    let view = await this.#checkCluster();
    while (view.members.size < view.size) {
      if (await this.#waitPeers(view)) break;
      view = await this.#checkCluster();
    }
    const cluster = view.members.initialCluster(view.size);
    if (cluster === undefined) throw new DiscoveryError("invalid peer URL");
    return cluster;
  }

  /** Reads the members registered so far. Rejects if the cluster is full without this member. */
  async #checkCluster(): Promise<ClusterView> {
    const size = await this.#withRetries("cluster status check", () => this.#clusterSize());
    const prefix = membersPrefix(this.#token);
    const { entries, revision } = await this.#withRetries("cluster status check", () =>
      this.#withFailureLog("failed to get cluster members from discovery service", { membersKeyPrefix: prefix }, () =>
        this.#service.list(prefix),
      ),
    );
    const members = new RegisteredMembers(this.#token);
    for (const entry of entries) this.#addMember(members, entry);
    if (members.isFullFor(this.#member.id, size)) throw new DiscoveryError("cluster is full");
    return { members, size, revision };
  }

  async #clusterSize(): Promise<number> {
    const key = sizeKey(this.#token);
    const entry = await this.#withFailureLog(
      "failed to get cluster size from discovery service",
      { clusterSizeKey: key },
      () => this.#service.get(key),
    );
    if (entry === undefined) throw new DiscoveryError("size key not found");
    const size = parseClusterSize(entry.value);
    if (size === undefined) throw new DiscoveryError("size key is bad");
    return size;
  }

  async #register(): Promise<void> {
    const key = memberKey(this.#token, this.#member.id);
    const fields = { memberKey: key };
    await this.#withRetries("register member itself", () =>
      this.#withFailureLog("failed to register members itself to the discovery service", fields, () =>
        this.#service.put(key, this.#member.urls),
      ),
    );
    this.#logger.info("register member itself successfully", { ...fields, memberInfo: this.#member.urls });
  }

  /**
   * Waits until all members have registered. Resolves to false if the watch failed, in which case the caller must read
   * the registry again.
   */
  async #waitPeers({ members, size, revision }: ClusterView): Promise<boolean> {
    const fields = (): { clusterSize: number; "found-peers": number } => ({
      clusterSize: size,
      "found-peers": members.size,
    });
    this.#logger.info("waiting for peers from discovery service", fields());
    try {
      await this.#service.watch(membersPrefix(this.#token), revision + 1, (entry) => {
        this.#addMember(members, entry);
        return members.size >= size;
      });
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      await this.#backOff("waiting for peers");
      return false;
    }
    this.#logger.info("found all needed peers from discovery service", fields());
    return true;
  }

  #addMember(members: RegisteredMembers, { key, value, createRevision }: RegistryEntry): void {
    const refusal = members.add(key, value, createRevision);
    const fields = { memberKey: key, memberInfo: value };
    if (refusal === undefined) this.#logger.info("found peer from discovery service", fields);
    else this.#logger.warn(refusal, fields);
  }

  async #withFailureLog<T>(
    failureMessage: string,
    fields: Readonly<Record<string, string>>,
    send: () => Promise<T>,
  ): Promise<T> {
    try {
      return await send();
    } catch (error) {
      if (error instanceof GrpcError) this.#logger.warn(failureMessage, { ...fields, error: error.message });
      throw error;
    }
  }

  /** Retries a request, with backoff, until the discovery service responds. */
  async #withRetries<T>(step: string, send: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        const response = await send();
        this.#retries = 0;
        return response;
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        await this.#backOff(step);
      }
    }
  }

  #backOff(step: string): Promise<void> {
    this.#retries++;
    const backoffMs = 1000 * 2 ** Math.min(this.#retries, EXPONENTIAL_RETRIES_MAX);
    this.#logger.warn("retry connecting to discovery service", {
      reason: step,
      backoff: goDurationTextMs(backoffMs),
      "local-member-id": idHex(this.#member.id),
    });
    return sleep(this.#clock, backoffMs);
  }
}
