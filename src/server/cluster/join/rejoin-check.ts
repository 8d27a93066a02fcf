/**
 * Warns, while the member still has its data, if its flags would not bring it back after losing that data. The result
 * is in the log, and in a metric that `etcdctl doctor` reads.
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { urlTexts } from "../../../base/go/go-url.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import { isStarted } from "../../../core/membership/member.ts";
import { urlsMapText } from "../../../core/membership/member-urls.ts";
import { type StartFlags, secondClusterRisk } from "../../../core/membership/rejoin-safety.ts";
import { NONE } from "../../../core/raft/types.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import type { Member } from "../../member/member.ts";
import type { RejoinRisk } from "../../member/metrics/maintenance-metrics.ts";
import { type Job, periodicJob } from "../../member/upkeep/job.ts";
import { type ClusterAdmin, voterEndpoints } from "./join-environment.ts";
import { credentialsHint, rootLogin } from "./root-login.ts";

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
/** Certificates and password files change without a sign in the cluster. */
const REPEAT_MS = 3_600_000;
const REPEAT_FAILED_MS = 60_000;
/** A voter that has just restarted is connected before it serves clients. */
const UNREACHABLE_ROUNDS = 5;

/** `flags`: as given, not as a join plan has changed them. `admin`: undefined if the member does not join by itself. */
export function rejoinCheck(member: CheckedMember, flags: StartFlags, admin: ClusterAdmin | undefined): Job {
  const credentials = admin && new CredentialsCheck(member, admin);
  const failureMessage = "failed to check whether this member could rejoin";
  let warnedList: string | undefined;
  const check = periodicJob(member, { periodMs: CHECK_MS, failureMessage }, async () => {
    if (!member.isPublished) return;
    warnedList = checkList(member, flags, warnedList);
    await credentials?.runIfDue();
  });
  return {
    start() {
      member.metrics.maintenance.isAuthEnabled = () => member.state.auth.enabled;
      member.metrics.maintenance.rootLogin = () => rootLogin(member);
      check.start();
    },
    stop: () => check.stop(),
  };
}

/** Warns again when the members change. Returns the list that the log has advised, if there is a risk. */
function checkList(member: CheckedMember, flags: StartFlags, warnedList: string | undefined): string | undefined {
  const { config, memberId, logger, state } = member;
  // A discovery service or DNS names the members instead.
  if (config.discoverySrv !== "" || config.discovery.endpoints.length > 0) return undefined;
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

function isNewRisk({ metrics }: CheckedMember, risk: RejoinRisk, isPresent: boolean): boolean {
  const { rejoinRisks } = metrics.maintenance;
  const wasPresent = rejoinRisks.get(risk) === true;
  rejoinRisks.set(risk, isPresent);
  return isPresent && !wasPresent;
}

/** Makes the requests of a join that change nothing, after each change of the users or the voters. */
class CredentialsCheck {
  readonly #member: CheckedMember;
  readonly #admin: ClusterAdmin;
  #checkedState: string;
  #dueMs: number;
  #unreachableRounds: number;

  constructor(member: CheckedMember, admin: ClusterAdmin) {
    this.#member = member;
    this.#admin = admin;
    this.#checkedState = "";
    this.#dueMs = 0;
    this.#unreachableRounds = 0;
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

  /** Undefined once an endpoint has accepted the credentials. */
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
