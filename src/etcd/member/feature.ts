/**
 * The one way into a member. Whatever etcd does not have, such as the backup or the quota guard, implements
 * {@link Feature}, and the database calls it without knowing its name. `start/features.ts` lists the features.
 *
 * No hook changes how an entry is applied, so members with different features hold the same data.
 */

import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { GoUrl } from "../../base/go/go-url.ts";
import type { MetricFamilies } from "../../base/metric-families.ts";
import type { GrpcRouter } from "../../wire/grpc/server-call.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";
import type { Entry } from "../raft/types.ts";
import type { RequestField } from "../state/apply/raft-request.ts";
import type { AuthInfo } from "../state/auth/auth-info.ts";
import type { DataProof, PeerHealth, SourceCluster, SpacePolicy } from "./roles.ts";
import type { Job } from "./upkeep/job.ts";

export interface Feature extends Job {
  // --- Lifecycle ---

  /** The member publishes its name and client URLs only once this has resolved. */
  untilPublish?(): Promise<void>;
  /** Called after the publication, one feature at a time. Resolves to true to serve clients, or false on a stop. */
  untilReady?(): Promise<boolean>;
  /** Called after the member has stopped, failed its last calls and closed its files. Must not reject. */
  close?(): Promise<void>;

  // --- Events ---

  /** Called after each applied batch. After a restart, that includes entries that the database already had. */
  onEntries?(entries: readonly Entry[]): void;
  /** Called when a snapshot has replaced `member.state`, before anything is applied to the new state. */
  onSnapshot?(): void;
  /** Called for each connection to a client address, gRPC or HTTP, before its first request. */
  onConnect?(connection: ConnectionInfo): void;
  onDisconnect?(connection: ConnectionInfo): void;

  // --- Refusals: the first feature with an error decides ---

  /** Checks every gRPC call, and open streams again on `CallAdmission.failRefusedStreams()`. */
  refuseCall?(method: string): EtcdError | undefined;
  /** Checks a client's encoded put, deletion or transaction before it is proposed. */
  refuseWrite?(field: RequestField, request: Uint8Array, caller: AuthInfo | undefined): EtcdError | undefined;
  /** Checks every proposal, also the member's own. `field` is a `RequestField`, or 0 for a membership change. */
  refuseProposal?(field: number): EtcdError | undefined;

  // --- What clients and operators see ---

  /** Why the member fails its health checks. Anybody may read the text. */
  unhealthyReason?(): string | undefined;
  /** A line for the errors of `etcdctl endpoint status`. */
  statusError?(): string | undefined;
  /** Returns the gRPC methods with the feature's own added, or wrapped. The gateway calls them too. */
  methods?(methods: GrpcRouter): GrpcRouter;
  /** Registers metrics, once for each page. Whoever can connect to `urls` reads that page. */
  metrics?(families: MetricFamilies, urls: readonly GoUrl[]): void;

  // --- Roles: questions that the database asks of one feature (`roles.ts`) ---

  readonly source?: SourceCluster | undefined;
  readonly space?: SpacePolicy;
  readonly health?: PeerHealth;
  readonly proof?: DataProof;
}
