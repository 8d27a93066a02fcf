/**
 * Finds what the members are doing that start or repair themselves. Their client ports may be closed, so the members
 * that serve report on them. Stock etcd does not, and then the peer ports are asked from here.
 */
import { ACTIVITY_PATH, type ActivityReport, parseActivityPage } from "../base/member-activity.ts";
import type { Page } from "./socket-probes.ts";
import { type EndpointSurvey, isResponding, type MemberSurvey, type Probe, type Survey } from "./survey.ts";

export type PageReader = (url: string, path: string) => Promise<Probe<Page>>;

/** Empty for stock etcd, and for etcd-ts before it had the page. */
export async function readActivities(url: string, read: PageReader): Promise<ActivityReport[]> {
  const page = await read(url, ACTIVITY_PATH);
  return page.ok && page.value.status === 200 ? parseActivityPage(page.value.text) : [];
}

/** The reports of the cluster's members, and of endpoints that do not serve. Those of another cluster do not count. */
export function relayedReports(members: readonly MemberSurvey[], visited: readonly EndpointSurvey[]): ActivityReport[] {
  const own = visited.filter((each) => each.state === undefined || members.some(({ endpoint }) => endpoint === each));
  // A member's word on itself comes first.
  return [
    ...own.flatMap(({ activities = [] }) => activities.slice(0, 1)),
    ...own.flatMap(({ activities = [] }) => activities.slice(1)),
  ];
}

/** The peer URLs to ask from here. A TLS port logs a warning if it does not accept the client certificate. */
export function unreportedPeerUrls(members: readonly MemberSurvey[], mayUseTls: boolean): string[] {
  if (members.some((member) => isResponding(member) && (member.endpoint.activities ?? []).length > 0)) return [];
  return members
    .filter((member) => !isResponding(member) && member.endpoint?.statusFailure?.kind !== "timeout")
    .filter(({ peerPorts }) => peerPorts.length === 0 || peerPorts.some(({ isOpen }) => isOpen))
    .flatMap(({ peerUrls }) => peerUrls.filter((url) => mayUseTls || url.startsWith("http:")));
}

export interface Activities extends Pick<Survey, "members" | "unlisted" | "busyEndpoints"> {
  /** The shortest time for which a member that did not respond has been serving. */
  readonly servingSeconds: number;
}

/** `addressOf` gives the same text for URLs of one address. */
export function withActivities(
  { members, endpoints }: Pick<Survey, "members" | "endpoints">,
  reports: readonly ActivityReport[],
  addressOf: (url: string) => string,
): Activities {
  const reportOf = (member: MemberSurvey): ActivityReport | undefined =>
    (isResponding(member) ? member.endpoint.activities?.[0] : undefined) ??
    reports.find(({ peerUrls }) => peerUrls.some((url) => member.peerUrls.includes(url)));
  const isSame = (a: ActivityReport, b: ActivityReport | undefined): boolean =>
    a.name === b?.name && a.peerUrls.some((url) => b.peerUrls.includes(url));
  const isAt = (report: ActivityReport, { url, activities }: EndpointSurvey): boolean =>
    isSame(report, activities?.[0]) || report.clientUrls.some((each) => addressOf(each) === addressOf(url));
  const distinct = reports.filter((report, at) => !reports.slice(0, at).some((other) => isSame(report, other)));
  const silent = endpoints.filter(({ state }) => state === undefined);
  const missed = [
    ...members.flatMap((member) => (isResponding(member) ? [] : (reportOf(member) ?? []))),
    ...distinct.filter((report) => silent.some((endpoint) => isAt(report, endpoint))),
  ];
  return {
    members: members.map((member) => {
      const report = reportOf(member);
      if (report === undefined) return member;
      // A member that serves may have reported its start a moment before.
      const activity = isResponding(member) && report.servingSeconds === undefined ? undefined : report.activity;
      const name = member.name || (isResponding(member) ? "" : report.name);
      return { ...member, name, release: report.release, activity };
    }),
    unlisted: distinct.flatMap((report) => {
      const { name, release, peerUrls, activity } = report;
      if (activity === undefined || members.some((member) => isSame(report, reportOf(member)))) return [];
      const endpoint = silent.find((each) => isAt(report, each))?.url ?? report.clientUrls[0];
      return { name, release, peerUrls, endpoint, activity };
    }),
    busyEndpoints: silent
      .filter((endpoint) => distinct.some((report) => report.activity !== undefined && isAt(report, endpoint)))
      .map(({ url }) => url),
    servingSeconds: Math.min(...missed.flatMap(({ servingSeconds }) => servingSeconds ?? [])),
  };
}
