/**
 * A member with its services over a given outside (clock, disk, network, log): the whole server but for its listeners,
 * which `etcd-server.ts` puts in front. The simulation runs the same over an outside of its own.
 */

import { readFile } from "node:fs/promises";
import { closeAfterFailure } from "../../io/closing.ts";
import type { Tracer } from "../../net/tracing/tracer.ts";
import { dataDir } from "../../storage/data-dir.ts";
import type { WithSecondOpinionPolicy } from "../../tls/second-opinion-policy.ts";
import { followMethods } from "../cluster/follow/follow-service.ts";
import type { MemberConfig } from "../config/member-config.ts";
import { maintenanceJobs } from "../jobs/auto-maintenance.ts";
import type { ContinuousBackup } from "../jobs/backup/continuous-backup.ts";
import { type PreparedBackup, prepareBackup } from "../jobs/backup/prepare-backup.ts";
import { memberJobs } from "../jobs/member-jobs.ts";
import { BlameFile } from "../jobs/space/blame-file.ts";
import { QuotaAlarm } from "../jobs/space/quota-alarm.ts";
import { connectMembers } from "../member/apply/membership-effects.ts";
import { whenApplied } from "../member/apply/when-applied.ts";
import type { StoredData } from "../member/bootstrap/bootstrap.ts";
import { openDataDir } from "../member/bootstrap/open-data-dir.ts";
import { Member } from "../member/member.ts";
import type { MemberEnvironment, Outside } from "../member/member-environment.ts";
import { type MemberNetwork, NO_NETWORK } from "../member/member-parts.ts";
import { MemberMetrics } from "../member/metrics/member-metrics.ts";
import { readingTurns } from "../member/reading-turns.ts";
import { DataDirWatch } from "../member/upkeep/data-dir-watch.ts";
import { checkV2Keys } from "../member/v2-check.ts";
import { resourceMetricsMethod } from "../monitoring/resource-families.ts";
import { AuditLog } from "../services/audit/audit-log.ts";
import { tokenKeeper } from "../services/auth/authenticator.ts";
import { type Bcrypt, lazyBcrypt, PasswordHasher } from "../services/auth/password-hasher.ts";
import type { AppliedIndex } from "../services/auth/simple-tokens.ts";
import { createTokenProvider } from "../services/auth/token-options.ts";
import {
  type MemberServices,
  memberServices,
  type ServiceParts,
  type ServingMember,
} from "../services/member-services.ts";
import { WalMarkKeeper } from "./wal-mark-keeper.ts";

export interface RunningMember extends ServingMember, WithSecondOpinionPolicy {
  /** It had a log: what it holds can be compared with what its peers hold. */
  readonly isRestarted: boolean;
  readonly walMark: WalMarkKeeper;
  readonly passwords: PasswordHasher;
  readonly audit: AuditLog | undefined;
  readonly backup: ContinuousBackup | undefined;
  stop(): Promise<void>;
}

/**
 * Resolves to a member that holds what its data directory held, and waits for `member.start()`. It is dialing its peers
 * already, so attach it to them in the same turn.
 */
export async function runMember(
  config: MemberConfig,
  machine: Outside,
  options: {
    network?: MemberNetwork | undefined;
    /** From `start/launch-plan.ts`. Undefined for a first start. */
    stored?: StoredData | undefined;
    onEnd: (reason: Error) => void;
    /** Begins the spans of what the member does on its own. */
    tracer?: Tracer | undefined;
    /** Default: the addon, loaded from disk. */
    bcrypt?: Bcrypt;
  },
): Promise<RunningMember> {
  const { random, logger } = machine;
  const { network = NO_NETWORK, onEnd, tracer, bcrypt = lazyBcrypt(logger) } = options;
  let member: Member | undefined;
  const clock = readingTurns(machine.clock, (error) => member?.state.backend.fail(error));
  const outside = { ...machine, clock };
  const dirs = dataDir(config.dataDir, config.walDir);
  const dataDirWatch = new DataDirWatch(outside, dirs.db);
  const environment: MemberEnvironment = {
    ...outside,
    fileSystem: dataDirWatch.fileSystem,
    config,
    dirs,
    metrics: new MemberMetrics(),
    onFatal: (error) => member?.fail(error),
    onDamage: () => member?.damage.refresh(),
  };
  const passwords = new PasswordHasher({ bcrypt, random, logger, cost: config.bcryptCost });
  const tokens = await createTokenProvider({
    ...outside,
    text: config.authToken,
    simpleTtlMs: config.authTokenTtlSeconds * 1000,
    simpleTokensMax: config.simpleTokensMax,
    appliedIndex: appliedIndexOf(() => member),
    readFile,
  });
  const { database, raft } = await openDataDir(environment, network, options.stored);
  const isRestarted = options.stored !== undefined;
  let backup: PreparedBackup | undefined;
  let audit: AuditLog | undefined;
  try {
    if (options.stored !== undefined) await checkV2Keys(environment, database.backend, options.stored.log);
    if (config.auditLogPath !== "") {
      audit = new AuditLog(config, machine);
      await audit.open();
    }
    if (config.backupUrl !== "") backup = await prepareBackup(config, machine.fileSystem);
    const keeper = tokenKeeper(tokens, passwords);
    member = new Member({ ...environment, raft, dataDirWatch, tokens: keeper, network, tracer, onEnd }, database);
    member.upkeep.add(...memberJobs(member, { ...environment, dataDirWatch }));
  } catch (error) {
    tokens.disable();
    await audit?.close();
    await backup?.close();
    await closeAfterFailure(raft.wal);
    await closeAfterFailure(database.backend);
    throw error;
  }
  const services = servicesOf(member, { passwords, tokens, requests: network.requests });
  const { corruption, endStreams, gate } = services;
  const firstMark = { memberId: raft.memberId, heldIndex: 0, receivedIndex: 0, doubtIndex: 0 };
  const walMark = new WalMarkKeeper({ ...machine, dirs }, member, options.stored ?? { mark: firstMark });
  member.upkeep.add(corruption, walMark);
  if (config.autoMaintenance) {
    const alarm = new QuotaAlarm(member, environment);
    await alarm.load();
    member.quotaAlarm = alarm;
    const blameFile = new BlameFile(environment);
    await blameFile.load();
    member.upkeep.add(...maintenanceJobs(member, { ...environment, alarm, blameFile, requests: network.requests }));
  }
  const running: RunningMember = {
    ...services,
    methods: audit?.observe(services.methods) ?? services.methods,
    audit,
    backup: backup?.attach(member),
    member,
    isRestarted,
    walMark,
    passwords,
    secondOpinions: machine.secondOpinions,
    stop: async () => {
      gate.stop();
      endStreams();
      try {
        await member.stop();
      } finally {
        if (audit !== undefined) await audit.close();
      }
    },
  };
  // Must come last: a peer can answer in the next turn, and the caller has to hold the member by then.
  // A forced start dials nobody: a clone would take the streams of its original.
  if (!(isRestarted && config.forceNewCluster)) connectMembers(member);
  return running;
}

function servicesOf(member: Member, parts: Omit<ServiceParts, "ownMethods">): MemberServices {
  return memberServices(member, {
    ...parts,
    ownMethods: (gate) => [resourceMetricsMethod(gate, member), ...followMethods(gate, member)],
  });
}

/** For tokens of logins that are yet to be applied here. The member is made after them. */
function appliedIndexOf(member: () => Member | undefined): AppliedIndex {
  return {
    get applied() {
      return member()?.appliedIndex ?? 0;
    },
    whenApplied: (index, callback) => whenApplied(member()!, index, callback),
  };
}
