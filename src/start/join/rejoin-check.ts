/**
 * Warns, while the member still has its data, if its flags would not let it rejoin after losing that data, or describe
 * another cluster than its own. The result is logged, and exported in metrics that `etcdctl doctor` reads.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { MetricFamilies } from "../../base/metric-families.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { RejoinRisk } from "../../etcd/member/metrics/maintenance-metrics.ts";
import { periodicJob } from "../../etcd/member/upkeep/job.ts";
import { NONE } from "../../etcd/raft/types.ts";
import { isStarted } from "../../etcd/state/membership/member.ts";
import { urlsMapText } from "../../etcd/state/membership/member-urls.ts";
import { credentialsHint, rootLogin } from "../../recovery/login/root-login.ts";
import { type ClusterAdmin, voterEndpoints } from "./join-environment.ts";
import { absentMembers, IGNORED_LIST_ADVICE } from "./rules/ignored-list.ts";
import { type StartFlags, secondClusterRisk } from "./rules/rejoin-safety.ts";

/** The parts of a running member that the checks use. */
type CheckedMember = Pick<
  Member,
  | "clusterId"
  | "memberId"
  | "config"
  | "clock"
  | "logger"
  | "metrics"
  | "state"
  | "leader"
  | "peers"
  | "isPublished"
  | "isStopping"
>;

const CHECK_MS = 2000;
/**
 * The check is repeated hourly, because certificates and password files can change without any event in the cluster.
 */
const REPEAT_MS = 3_600_000;
const REPEAT_FAILED_MS = 60_000;
/**
 * Report unreachable client URLs only after this many failed checks. A restarted voter connects to its peers before it
 * serves clients.
 */
const UNREACHABLE_ROUNDS = 5;

/**
 * Creates the job. `flags` are the operator's original flags, before a join has modified them. `admin` is undefined if
 * the member does not join automatically.
 */
export function rejoinCheck(member: CheckedMember, flags: StartFlags, admin: ClusterAdmin | undefined): Feature {
  const credentials = admin && new CredentialsCheck(member, admin);
  const failureMessage = "failed to check whether this member could rejoin";
  let warnedList: string | undefined;
  let warnedAbsent = "";
  const check = periodicJob(member, { periodMs: CHECK_MS, failureMessage }, async () => {
    if (!member.isPublished) return;
    warnedList = checkList(member, flags, warnedList);
    warnedAbsent = checkAbsent(member, flags, warnedAbsent);
    await credentials?.runIfDue();
  });
  return { ...check, metrics: (families) => rejoinFamilies(families, member, flags) };
}

function rejoinFamilies(families: MetricFamilies, member: CheckedMember, flags: StartFlags): void {
  families.gauge(
    "etcd_ts_maintenance_join_needs_root",
    "1 if authentication is enabled, so that joining needs the root role.",
    () => Number(member.state.auth.enabled),
  );
  families.gauge(
    "etcd_ts_maintenance_initial_cluster_absent",
    "1 if --initial-cluster is not in force. The label has the listed names that are not members.",
    () => {
      const names = absentFrom(member, flags);
      return [{ labels: { names: names.join(",") }, value: Number(names.length > 0) }];
    },
  );
  families.gauge(
    "etcd_ts_maintenance_root_login",
    "1 if authentication is enabled. The labels say how a joining member can get the root role.",
    () => {
      const login = rootLogin(member);
      const labels = { method: login?.method ?? "", new_user: login?.newUser ?? "" };
      return [{ labels, value: Number(login !== undefined) }];
    },
  );
}

/**
 * Warns if the flags could start a second cluster, and warns again when the member list changes. Returns the
 * --initial-cluster value that was suggested, or undefined if there is no risk.
 */
function checkList(member: CheckedMember, flags: StartFlags, warnedList: string | undefined): string | undefined {
  const { memberId, logger, state } = member;
  if (usesDiscovery(member)) return undefined;
  const members = state.cluster.members();
  const reason = secondClusterRisk(flags, memberId, members);
  member.metrics.maintenance.rejoinRisks.set("initial-cluster", reason !== undefined);
  if (reason === undefined) return undefined;
  const list = urlsMapText(new Map(members.filter(isStarted).map(({ name, peerURLs }) => [name, peerURLs])));
  if (list === warnedList) return list;
  logger.warn("this member could start a second cluster if it lost its data", {
    reason,
    hint: `list all members for its next start: ${shellCommand([`--initial-cluster=${list}`])}`,
  });
  return list;
}

/** With a discovery service or DNS, --initial-cluster is not used. */
function usesDiscovery({ config }: CheckedMember): boolean {
  return config.discoverySrv !== "" || config.discovery.endpoints.length > 0;
}

function absentFrom(member: CheckedMember, flags: StartFlags): string[] {
  // Until a member has published its attributes, it may not have applied the entries that add the others.
  if (!member.isPublished || usesDiscovery(member) || flags.join.length > 0) return [];
  const { cluster } = member.state;
  return absentMembers(flags.initialCluster, { members: cluster.members(), removedCount: cluster.removedIds().length });
}

/** Warns once for each set of absent members, and returns that set as text. DIVERGES: etcd does not warn. */
function checkAbsent(member: CheckedMember, flags: StartFlags, warned: string): string {
  const absent = absentFrom(member, flags);
  if (absent.length > 0 && absent.join() !== warned)
    member.logger.warn("--initial-cluster is not in force: this member keeps the membership in its data directory", {
      members: member.state.cluster.members().map(({ name }) => name),
      absent,
      "next-step": IGNORED_LIST_ADVICE,
    });
  return absent.join();
}

function isNewRisk({ metrics }: CheckedMember, risk: RejoinRisk, isPresent: boolean): boolean {
  const { rejoinRisks } = metrics.maintenance;
  const wasPresent = rejoinRisks.get(risk) === true;
  rejoinRisks.set(risk, isPresent);
  return isPresent && !wasPresent;
}

/**
 * Tests the join credentials with read-only requests, periodically and after each change to the users or the voters.
 */
class CredentialsCheck {
  readonly #member: CheckedMember;
  readonly #admin: ClusterAdmin;
  #checkedState = "";
  #dueMs = 0;
  #unreachableRounds = 0;

  constructor(member: CheckedMember, admin: ClusterAdmin) {
    this.#member = member;
    this.#admin = admin;
  }

  async runIfDue(): Promise<void> {
    const { clock, config, leader, peers, state } = this.#member;
    const connected = state.cluster.members().filter(({ id }) => peers.activeSinceMs(id) !== undefined);
    const ownUrls = urlTexts(config.advertiseClientUrls);
    const endpoints = voterEndpoints(connected, config.name);
    const checkedState = `${state.auth.enabled} ${state.auth.revision} ${endpoints.join()}`;
    if (leader === NONE || endpoints.length === 0) return;
    if (checkedState === this.#checkedState && clock.now() < this.#dueMs) return;
    const failure = await this.#failure(endpoints.filter((endpoint) => !ownUrls.includes(endpoint)));
    if (this.#member.isStopping) return;
    const isRefused = failure instanceof BootstrapError;
    this.#unreachableRounds = failure === undefined || isRefused ? 0 : this.#unreachableRounds + 1;
    if (this.#unreachableRounds > 0 && this.#unreachableRounds < UNREACHABLE_ROUNDS) return;
    this.#checkedState = checkedState;
    this.#dueMs = clock.now() + (failure === undefined ? REPEAT_MS : REPEAT_FAILED_MS);
    const isNew = [
      isNewRisk(this.#member, "credentials", isRefused),
      isNewRisk(this.#member, "client-urls", failure !== undefined && !isRefused),
    ];
    if (!isNew.includes(true)) return;
    this.#member.logger.warn("this member could not rejoin if it lost its data", {
      reason: reasonOf(failure),
      hint: isRefused
        ? credentialsHint(this.#member, endpoints[0]!)
        : "check the others' --advertise-client-urls, the firewall, --join-cacert and --join-cert",
    });
  }

  /**
   * Tries the endpoints in turn. Resolves to undefined as soon as one accepts the credentials, and otherwise to the
   * error.
   */
  async #failure(endpoints: readonly string[]): Promise<Error | undefined> {
    const { clusterId, state } = this.#member;
    let failure = new Error("no voter advertises a client URL that differs from this member's");
    for (const endpoint of endpoints) {
      try {
        if ((await this.#admin.list(endpoint)).clusterId !== clusterId) throw new Error("it leads to another cluster");
        if (state.auth.enabled) await this.#admin.requireRoot(endpoint);
        return undefined;
      } catch (error) {
        if (error instanceof BootstrapError) return error;
        failure = new Error(`${endpoint}: ${reasonOf(error)}`);
      }
    }
    return failure;
  }
}
