/**
 * Resolves the endpoints that a command with --endpoints or --cluster queries. Follows etcd's
 * etcdctl/ctlv3/command/ep_command.go.
 */
import { idHex } from "../../../base/bytes.ts";
import {
  ClusterService,
  type Member,
  type MemberListResponse,
  type ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { PROXY_MEMBER_ID } from "../../../etcd/state/membership/member.ts";
import { endpointAddress } from "../../../wire/client/endpoint-address.ts";
import type { Invocation } from "../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { writeError } from "../../print/output.ts";
import { ClientError, isKind } from "./client-error.ts";
import { Connection } from "./connection.ts";
import { type ClientSettings, clock, commandDeadline, failed, listedEndpoints } from "./session.ts";

/** How long to wait for a given endpoint to say who it is, if --dial-timeout is 0. */
const IDENTIFY_MS_DEFAULT = 2000;

export interface Target {
  readonly endpoint: string;
  /** With --cluster, the member that advertises the endpoint. */
  readonly member?: Member;
}

/**
 * The endpoints that a command queries, and the members that have responded. A response counts for the member that gave
 * it, whichever member advertises the URL: behind a load balancer, they differ.
 * DIVERGES: with --cluster, etcdctl does not check who responds and skips members that have never started, so it
 * reports on members that it has not asked (ADR 0071).
 */
export class Targets {
  readonly list: readonly Target[];
  readonly endpoints: readonly string[];
  /** True if the member list came from a gRPC proxy, which lists proxies without an ID in place of the members. */
  readonly areProxies: boolean;
  readonly #members: readonly Member[];
  readonly #strangers: readonly string[];
  readonly #clusterId: bigint;
  readonly #headers = new Map<Target, ResponseHeader>();

  /** `strangers` are the given endpoints that belong to another cluster than the one that sent `cluster`. */
  constructor(endpoints: readonly string[], cluster?: MemberListResponse, strangers: readonly string[] = []) {
    const members = cluster?.members ?? [];
    this.list = [
      ...endpoints.map((endpoint) => ({ endpoint })),
      ...members.flatMap((member) => member.clientURLs.map((endpoint) => ({ endpoint, member }))),
    ];
    this.endpoints = this.list.map(({ endpoint }) => endpoint);
    this.areProxies = members.some(({ id }) => id === PROXY_MEMBER_ID);
    this.#members = members;
    this.#strangers = strangers;
    this.#clusterId = cluster?.header?.clusterId ?? 0n;
  }

  /** Records who has responded at a target. */
  record(target: Target, header: ResponseHeader | undefined): void {
    if (target.member?.id && header?.memberId) this.#headers.set(target, header);
  }

  /** True if several members advertise the target's URL. */
  isShared({ endpoint, member }: Target): boolean {
    return this.list.some((each) => each.endpoint === endpoint && each.member !== member);
  }

  /**
   * Describes a response that adds no member to those recorded so far: it is from no listed member, or from one that
   * has also responded at another target. As in etcd, a member with several URLs counts at each of them.
   */
  repetition(target: Target): string | undefined {
    if (!this.#headers.has(target)) return undefined;
    const responder = this.#responder(target);
    if (responder === undefined) return `${this.#responderText(target)} responds there`;
    const others = this.#targetsOf(responder).filter((each) => each !== target);
    const isRepeated = others.some((each) => each.member !== responder || target.member !== responder);
    return isRepeated ? `${memberText(responder)} has already responded at ${others[0]!.endpoint}` : undefined;
  }

  /**
   * Describes a response that would pass for that of a member that has responded nowhere. Each member that has
   * responded keeps at least one response. Call it after all targets were asked.
   */
  miss(target: Target): string | undefined {
    const missed = this.#missed().filter(({ clientURLs }) => clientURLs.includes(target.endpoint));
    const responder = this.#responder(target);
    if (!this.#headers.has(target) || missed.length === 0 || responder === target.member) return undefined;
    const targets = responder === undefined ? [] : this.#targetsOf(responder);
    if (target === (targets.find(({ member }) => member === responder) ?? targets[0])) return undefined;
    const member = missed.find((each) => each === target.member) ?? missed[0]!;
    return `${memberText(member)} advertises this URL, but ${this.#responderText(target)} responds there`;
  }

  /** Throws if a given endpoint or a member was not asked, unless it is a learner that has never started. */
  requireAllAsked(): void {
    if (this.#strangers.length > 0)
      throw new CommandExit(
        ExitCode.Error,
        `the endpoints belong to separate clusters. Not in the member list that was used: ${this.#strangers.join(", ")}`,
        "run `etcdctl doctor` with the same endpoints.",
      );
    const missed = this.#missed();
    if (missed.length > 0)
      throw new CommandExit(
        ExitCode.Error,
        `not reached, because another member responds at the client URL: ${missed.map(memberText).join(", ")}`,
        "give each member its own --advertise-client-urls, or name the members with --endpoints instead of --cluster.",
      );
    const unstarted = this.#members.filter(({ clientURLs }) => clientURLs.length === 0);
    if (unstarted.length === 0) return;
    const reason = `not asked, for want of a client URL: ${unstarted.map(memberText).join(", ")}`;
    if (unstarted.every(({ isLearner }) => isLearner)) writeError(`Hint: ${reason}.\n`);
    else throw new CommandExit(ExitCode.Error, reason, "a voter that has never started counts as down.");
  }

  /** Returns the members that have responded nowhere, although some member has responded at one of their URLs. */
  #missed(): Member[] {
    const answered = [...this.#headers.keys()].map(({ member }) => member);
    return this.#members.filter((member) => answered.includes(member) && this.#targetsOf(member).length === 0);
  }

  #targetsOf(responder: Member): Target[] {
    return this.list.filter((target) => this.#responder(target) === responder);
  }

  /** Returns the listed member that has responded. A member of another cluster can have the same member ID. */
  #responder(target: Target): Member | undefined {
    const header = this.#headers.get(target);
    return this.#members.find(({ id }) => id === header?.memberId && header.clusterId === this.#clusterId);
  }

  #responderText(target: Target): string {
    const { memberId, clusterId } = this.#headers.get(target)!;
    return `member ${idHex(memberId)}${clusterId === this.#clusterId ? "" : ` of cluster ${idHex(clusterId)}`}`;
  }
}

function memberText({ id, name }: Member): string {
  return `member ${idHex(id)}${name === "" ? "" : ` (${terminalText(name)})`}`;
}

/** Returns the endpoints from --endpoints or --discovery-srv, or with --cluster the client URLs of all members. */
export async function findTargets(invocation: Invocation, settings: ClientSettings): Promise<Targets> {
  if (!invocation.flags.bool("cluster")) {
    // DIVERGES: etcdctl ignores --discovery-srv here, and queries the default endpoint (ADR 0071).
    const endpoints = invocation.flags.changed("endpoints") ? listedEndpoints(invocation) : settings.endpoints;
    // DIVERGES: with no endpoints, etcd's etcdctl queries nothing and succeeds.
    if (endpoints.length === 0) throw new CommandExit(ExitCode.BadConnection, "etcdclient: no available endpoints");
    return new Targets(endpoints);
  }
  let connection: Connection | undefined;
  try {
    connection = await Connection.open(settings.config(), clock);
  } catch (error) {
    // Unusable TLS files also exit with the general error code here, whereas other commands report bad arguments.
    throw error instanceof CommandExit ? new CommandExit(ExitCode.Error, error.reason) : failed(error);
  }
  try {
    const reply = await connection.call(ClusterService.memberList, { linearizable: true }, commandDeadline(invocation));
    return new Targets([], reply, await findStrangers(settings, reply));
  } catch (error) {
    throw failed(error, ExitCode.Error, (text) => `failed to fetch endpoints from etcd cluster member list: ${text}`);
  } finally {
    connection.close();
  }
}

/**
 * Returns the given endpoints that belong to another cluster than the one that sent `list`. An endpoint that no member
 * advertises may only be another name for a member, so it is asked who it is. Copies of one data directory have the
 * same IDs, and differ in their client URLs. An endpoint that does not respond is ignored, as in etcd.
 */
async function findStrangers(settings: ClientSettings, list: MemberListResponse): Promise<string[]> {
  if (settings.endpoints.length < 2 || !list.header?.memberId) return [];
  const address = (url: string): string => JSON.stringify(endpointAddress(url).target ?? url);
  const advertised = list.members.flatMap(({ clientURLs }) => clientURLs.map(address));
  const isStranger = async (endpoint: string): Promise<boolean> => {
    if (advertised.includes(address(endpoint))) return false;
    const config = settings.config([endpoint]);
    const deadline = clock.now() + (config.dialTimeoutMs || IDENTIFY_MS_DEFAULT);
    let connection: Connection | undefined;
    try {
      connection = await Connection.open({ ...config, onNoResponse: () => undefined }, clock);
      const { header, members } = await connection.call(ClusterService.memberList, {}, deadline);
      if (!header?.memberId) return false;
      const urlsIn = (all: readonly Member[]): string | undefined =>
        all.find(({ id }) => id === header.memberId)?.clientURLs.join();
      return header.clusterId !== list.header!.clusterId || urlsIn(members) !== urlsIn(list.members);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return false;
    } finally {
      connection?.close();
    }
  };
  const verdicts = await Promise.all(settings.endpoints.map(isStranger));
  return settings.endpoints.filter((_, at) => verdicts[at]);
}

/**
 * Connects to `endpoint`, which is one of `all`. A learner rejects logins but accepts tokens issued by voters, so for a
 * learner the login goes to another endpoint. Throws {@link ClientError}.
 */
export async function openMember(
  settings: ClientSettings,
  endpoint: string,
  all: readonly string[],
): Promise<Connection> {
  try {
    return await Connection.open(settings.config([endpoint]), clock);
  } catch (error) {
    const others = all.filter((each) => each !== endpoint);
    if (!isKind(error, "NotSupportedForLearner") || others.length === 0) throw error;
    const voter = await Connection.open(settings.config(others), clock);
    voter.close();
    return await Connection.open({ ...settings.config([endpoint]), password: "", token: voter.token }, clock);
  }
}
