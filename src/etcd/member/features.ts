/**
 * A member's features and background jobs, as the database calls them. A job is a feature without hooks. The hooks on
 * the path of a request are collected in advance, so that a request visits only the features that have them.
 */

import { assert } from "../../base/assert.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { GoUrl } from "../../base/go/go-url.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { MetricFamilies } from "../../base/metric-families.ts";
import type { GrpcRouter } from "../../wire/grpc/server-call.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";
import type { Entry } from "../raft/types.ts";
import type { RequestField } from "../state/apply/raft-request.ts";
import type { AuthInfo } from "../state/auth/auth-info.ts";
import type { Feature } from "./feature.ts";
import type { DataProof, PeerHealth, SourceCluster, SpacePolicy } from "./roles.ts";
import { NO_PROOF, NO_RESERVE, noReports } from "./roles.ts";
import { stopAll } from "./upkeep/job.ts";

export class Features {
  readonly #logger: Logger;
  readonly #all: Feature[] = [];
  readonly #onEntries: Feature[] = [];
  readonly #refuseCall: Feature[] = [];
  readonly #refuseWrite: Feature[] = [];
  readonly #refuseProposal: Feature[] = [];
  #space = NO_RESERVE;
  #health = noReports();
  #proof = NO_PROOF;
  /** The feature is kept, and not its source, because a promotion ends the role. */
  #copying: Feature | undefined;
  #isStarted = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Features start and are asked in the order in which they were added. `undefined` is one that is switched off. */
  add(...features: readonly (Feature | undefined)[]): void {
    assert(!this.#isStarted, "features are added before the member starts");
    for (const feature of features.filter((each) => each !== undefined)) {
      this.#all.push(feature);
      if (feature.onEntries !== undefined) this.#onEntries.push(feature);
      if (feature.refuseCall !== undefined) this.#refuseCall.push(feature);
      if (feature.refuseWrite !== undefined) this.#refuseWrite.push(feature);
      if (feature.refuseProposal !== undefined) this.#refuseProposal.push(feature);
      if (feature.source !== undefined) this.#copying = feature;
      this.#space = feature.space ?? this.#space;
      this.#health = feature.health ?? this.#health;
      this.#proof = feature.proof ?? this.#proof;
    }
  }

  /** Undefined unless the member is a read-only copy. */
  get source(): SourceCluster | undefined {
    return this.#copying?.source;
  }

  get space(): SpacePolicy {
    return this.#space;
  }

  get health(): PeerHealth {
    return this.#health;
  }

  get proof(): DataProof {
    return this.#proof;
  }

  start(): void {
    this.#isStarted = true;
    for (const feature of this.#all) feature.start();
  }

  /** Undefined if nothing is to wait for, so that the member publishes in the turn of its start. */
  untilPublish(): Promise<unknown> | undefined {
    const waits = this.#all.flatMap((feature) => feature.untilPublish?.() ?? []);
    return waits.length === 0 ? undefined : Promise.all(waits);
  }

  async untilReady(): Promise<boolean> {
    for (const feature of this.#all) if (feature.untilReady && !(await feature.untilReady())) return false;
    return true;
  }

  /** Resolves when all features have stopped. One that fails to is logged. */
  stop(): Promise<void> {
    return stopAll(this.#all).catch((error: unknown) =>
      this.#logger.warn("failed to stop a background job", { error: reasonOf(error) }),
    );
  }

  async close(): Promise<void> {
    for (const feature of this.#all) if (feature.close) await feature.close();
  }

  onEntries(entries: readonly Entry[]): void {
    for (const feature of this.#onEntries) feature.onEntries!(entries);
  }

  onSnapshot(): void {
    for (const feature of this.#all) feature.onSnapshot?.();
  }

  onConnect(connection: ConnectionInfo): void {
    for (const feature of this.#all) feature.onConnect?.(connection);
  }

  onDisconnect(connection: ConnectionInfo): void {
    for (const feature of this.#all) feature.onDisconnect?.(connection);
  }

  refuseCall(method: string): EtcdError | undefined {
    let refusal: EtcdError | undefined;
    for (const feature of this.#refuseCall) refusal ??= feature.refuseCall!(method);
    return refusal;
  }

  refuseWrite(field: RequestField, request: Uint8Array, caller: AuthInfo | undefined): EtcdError | undefined {
    let refusal: EtcdError | undefined;
    for (const feature of this.#refuseWrite) refusal ??= feature.refuseWrite!(field, request, caller);
    return refusal;
  }

  refuseProposal(field: number): EtcdError | undefined {
    let refusal: EtcdError | undefined;
    for (const feature of this.#refuseProposal) refusal ??= feature.refuseProposal!(field);
    return refusal;
  }

  unhealthyReason(): string | undefined {
    return this.#all.flatMap((feature) => feature.unhealthyReason?.() ?? [])[0];
  }

  statusErrors(): string[] {
    return this.#all.flatMap((feature) => feature.statusError?.() ?? []);
  }

  methods(own: GrpcRouter): GrpcRouter {
    return this.#all.reduce((methods, feature) => feature.methods?.(methods) ?? methods, own);
  }

  metrics(families: MetricFamilies, urls: readonly GoUrl[]): void {
    for (const feature of this.#all) feature.metrics?.(families, urls);
  }
}
