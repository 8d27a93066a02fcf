/**
 * Assembles a member and its services on a given platform (clock, disk, network, logger). This is the whole server
 * except for the listeners, which `etcd-server.ts` adds. The simulation runs the same code on a simulated platform.
 */

import { readFile } from "node:fs/promises";
import { closeAfterFailure } from "../base/io/closing.ts";
import { tokenKeeper } from "../etcd/api/services/auth/authenticator.ts";
import { BCRYPT, type Bcrypt, PasswordHasher } from "../etcd/api/services/auth/password-hasher.ts";
import type { AppliedIndex } from "../etcd/api/services/auth/simple-tokens.ts";
import { createTokenProvider } from "../etcd/api/services/auth/token-options.ts";
import { memberServices, type ServingMember } from "../etcd/api/services/member-services.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import { connectMembers } from "../etcd/member/apply/membership-effects.ts";
import { whenApplied } from "../etcd/member/apply/when-applied.ts";
import type { StoredData } from "../etcd/member/bootstrap/bootstrap.ts";
import { openDataDir } from "../etcd/member/bootstrap/open-data-dir.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import { failOnDiskErrors } from "../etcd/member/disk-error-guard.ts";
import { memberJobs } from "../etcd/member/jobs/member-jobs.ts";
import { Member } from "../etcd/member/member.ts";
import type { MemberEnvironment, Platform } from "../etcd/member/member-environment.ts";
import { type MemberNetwork, NO_NETWORK } from "../etcd/member/member-parts.ts";
import { MemberMetrics } from "../etcd/member/metrics/member-metrics.ts";
import { DataDirWatch } from "../etcd/member/upkeep/data-dir-watch.ts";
import { checkV2Keys } from "../etcd/member/v2-check.ts";
import type { Obstacle } from "../features/integrity/proof-obstacle.ts";
import type { StandbySetup } from "../features/standby/feature.ts";
import type { WithSecondOpinionPolicy } from "../wire/tls/second-opinion-policy.ts";
import type { Tracer } from "../wire/tracing/tracer.ts";
import type { FeatureParts } from "./features.ts";
import { FEATURES } from "./features.ts";
import { Absences } from "./rules/absence.ts";
import { WalMarkKeeper } from "./wal-mark-keeper.ts";

export interface RunningMember extends ServingMember, WithSecondOpinionPolicy {
  /** True if the member started from an existing WAL, so that its data can be compared with its peers' data. */
  readonly isRestarted: boolean;
  readonly walMark: WalMarkKeeper;
  /** What this member has seen of its missing peers. */
  readonly absences: Absences;
  /** Called whenever the comparison of its data with its peers' keeps the member from serving. */
  readonly onObstacle: Set<(obstacle: Obstacle) => void>;
  readonly passwords: PasswordHasher;
  stop(): Promise<void>;
}

/**
 * Loads the data directory, and resolves to a member that waits for `member.start()`. The member is already dialing its
 * peers, so attach it to the peer network in the same turn.
 */
export async function runMember(
  config: MemberConfig,
  machine: Platform,
  options: {
    network?: MemberNetwork | undefined;
    /** The existing data, from `launch-plan.ts`. Undefined for a first start. */
    stored?: StoredData | undefined;
    standby?: StandbySetup | undefined;
    tls?: FeatureParts["tls"];
    onEnd: (reason: Error) => void;
    /** True if the caller can start the member again in this process. */
    mayRestart?: boolean;
    /** Creates the tracing spans for work that the member starts by itself. */
    tracer?: Tracer | undefined;
    /** The bcrypt implementation. Defaults to the native addon, loaded from disk. */
    bcrypt?: Bcrypt;
  },
): Promise<RunningMember> {
  const { random, logger } = machine;
  const { network = NO_NETWORK, onEnd, tracer, bcrypt = BCRYPT } = options;
  let member: Member | undefined;
  const clock = failOnDiskErrors(machine.clock, (error) => member?.state.backend.fail(error));
  const platform = { ...machine, clock };
  const dirs = dataDir(config.dataDir, config.walDir);
  const dataDirWatch = new DataDirWatch(platform, dirs.db);
  const environment: MemberEnvironment = {
    ...platform,
    fileSystem: dataDirWatch.fileSystem,
    config,
    dirs,
    metrics: new MemberMetrics(),
    onFatal: (error) => member?.fail(error),
    onDamage: () => member?.damage.refresh(),
  };
  const passwords = new PasswordHasher({ bcrypt, random, logger, cost: config.bcryptCost });
  const tokens = await createTokenProvider({
    ...platform,
    text: config.authToken,
    simpleTtlMs: config.authTokenTtlSeconds * 1000,
    simpleTokensMax: config.simpleTokensMax,
    appliedIndex: appliedIndexOf(() => member),
    readFile,
  });
  const isRestarted = options.stored !== undefined;
  // The member must never write into a directory that has replaced its own. A first start has yet to create its own.
  const pin = (): (() => void) | undefined => machine.fileSystem.pin?.([dirs.root, dirs.member, dirs.snap, dirs.wal]);
  const earlyUnpin = isRestarted ? pin() : undefined;
  const { database, raft } = await openDataDir(environment, network, options.stored).catch((error: unknown) => {
    earlyUnpin?.();
    throw error;
  });
  const unpin = earlyUnpin ?? pin();
  try {
    if (options.stored !== undefined) await checkV2Keys(environment, database.backend, options.stored.log);
    const keeper = tokenKeeper(tokens, passwords);
    const mayRestart = options.mayRestart === true && !config.forceNewCluster;
    const parts = { ...environment, raft, dataDirWatch, tokens: keeper, network, tracer, onEnd, mayRestart };
    member = new Member(parts, database);
    member.features.add(...memberJobs(member, { ...environment, dataDirWatch }));
  } catch (error) {
    tokens.disable();
    await closeAfterFailure(raft.wal);
    await closeAfterFailure(database.backend);
    unpin?.();
    throw error;
  }
  const services = memberServices(member, { passwords, tokens, requests: network.requests });
  const { corruption, endStreams, gate } = services;
  const stop = async (): Promise<void> => {
    gate.stop();
    endStreams();
    await member.stop();
  };
  const onObstacle = new Set<(obstacle: Obstacle) => void>();
  const parts: FeatureParts = {
    ...environment,
    machine,
    services,
    requests: network.requests,
    standby: options.standby,
    tls: options.tls,
    suspicion: options.stored?.proof,
    onObstacle(obstacle) {
      for (const listener of onObstacle) listener(obstacle);
    },
  };
  try {
    for (const create of FEATURES) member.features.add(await create(member, parts));
  } catch (error) {
    await closeAfterFailure({ close: stop });
    unpin?.();
    throw error;
  }
  const firstMark = { memberId: raft.memberId, heldIndex: 0, receivedIndex: 0, doubtIndex: 0 };
  const walMark = new WalMarkKeeper({ ...machine, dirs }, member, options.stored ?? { mark: firstMark });
  member.features.add(corruption, walMark);
  const running: RunningMember = {
    ...services,
    methods: member.features.methods(services.methods),
    member,
    isRestarted,
    walMark,
    absences: new Absences(),
    onObstacle,
    passwords,
    secondOpinions: machine.secondOpinions,
    stop: () =>
      stop()
        .then(() => walMark.recordStop())
        .finally(unpin),
  };
  // This must come last: a peer can respond in the next turn, and the caller must have the member by then. A start with
  // --force-new-cluster dials no peers, because a clone would take over the Raft streams of the member that it was
  // copied from.
  if (!(isRestarted && config.forceNewCluster)) connectMembers(member);
  return running;
}

/**
 * Lets the token provider wait for a login that this member has not applied yet. `member` is a function because the
 * member is created after the token provider.
 */
function appliedIndexOf(member: () => Member | undefined): AppliedIndex {
  return {
    get applied() {
      return member()?.appliedIndex ?? 0;
    },
    whenApplied: (index, callback) => whenApplied(member()!, index, callback),
  };
}
