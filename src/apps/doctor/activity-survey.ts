/**
 * Collects activity reports: what an etcd-ts member says it is doing while it starts or repairs itself
 * (member-activity.ts). The client port of such a member may be closed, so the serving members relay its report. Stock
 * etcd relays nothing; in that case doctor queries the peer ports directly.
 */
import { ACTIVITY_PATH, type ActivityReport, parseActivityPage } from "../../base/member-activity.ts";
import type { Page } from "./socket-probes.ts";
import { type EndpointSurvey, isResponding, type MemberSurvey, type Probe, type Survey } from "./survey.ts";

export type PageReader = (url: string, path: string) => Promise<Probe<Page>>;

/**
 * Fetches the activity page at `url`. Returns no reports for stock etcd.
 */
export async function readActivities(url: string, read: PageReader): Promise<ActivityReport[]> {
  const page = await read(url, ACTIVITY_PATH);
  return page.ok && page.value.status === 200 ? parseActivityPage(page.value.text) : [];
}

/**
 * Returns the activity reports received from this cluster's members and from endpoints that are not serving. Reports
 * from another cluster are ignored.
 */
export function relayedReports(members: readonly MemberSurvey[], visited: readonly EndpointSurvey[]): ActivityReport[] {
  const own = visited.filter((each) => each.state === undefined || members.some(({ endpoint }) => endpoint === each));
  // A member's report about itself takes precedence over a relayed report.
  return [
    ...own.flatMap(({ activities = [] }) => activities.slice(0, 1)),
    ...own.flatMap(({ activities = [] }) => activities.slice(1)),
  ];
}

/**
 * Returns the peer URLs that doctor must query directly because no member relays activity reports. HTTPS URLs are
 * included only with `mayUseTls`: a member logs a warning when its peer port rejects a client certificate.
 */
export function unreportedPeerUrls(members: readonly MemberSurvey[], mayUseTls: boolean): string[] {
  if (members.some((member) => isResponding(member) && (member.endpoint.activities ?? []).length > 0)) return [];
  return members
    .filter((member) => !isResponding(member) && member.endpoint?.statusFailure?.kind !== "timeout")
    .filter(({ peerPorts }) => peerPorts.length === 0 || peerPorts.some(({ isOpen }) => isOpen))
    .flatMap(({ peerUrls }) => peerUrls.filter((url) => mayUseTls || url.startsWith("http:")));
}

export interface Activities extends Pick<Survey, "members" | "unlisted" | "busyEndpoints"> {
  /**
   * How long the member that most recently started serving has been serving. Only members that did not respond but have
   * an activity report count. A short time means that the member may have started serving after doctor probed it.
   */
  readonly servingSeconds: number;
}

/**
 * Matches activity reports to members and endpoints. `addressOf` must map all URLs of one address to the same string.
 */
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
      // The member responded, but its report says that it is not serving yet. The report then dates from just before
      // the start finished, so ignore its activity.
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
