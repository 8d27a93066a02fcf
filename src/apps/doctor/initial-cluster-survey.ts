/**
 * Finds the members whose --initial-cluster is not in force. etcd-ts reports that in a metric. Stock etcd shows only
 * its command line, which may contain secrets, so only the names in the list are kept.
 */
import { idHex } from "../../base/bytes.ts";
import { clusterIdOf } from "../../etcd/state/membership/member.ts";
import { parseUrlsMap } from "../../etcd/state/membership/member-urls.ts";
import { absentMembers } from "../../start/join/rules/ignored-list.ts";
import type { PageReader } from "./activity-survey.ts";
import { isStockEtcd, metricsOf } from "./cluster-facts.ts";
import { activeLabels } from "./metrics.ts";
import { argumentsOf } from "./migration-survey.ts";
import { isResponding, type MemberSurvey, type RespondingMember, type Survey } from "./survey.ts";

/** Sets `absentMembers`. Without `read`, stock etcd is not checked. */
export function withAbsentMembers(survey: Survey, read: PageReader | undefined): Promise<MemberSurvey[]> {
  // Stock etcd forgets its removals in its metrics at a restart. So it is checked only if the cluster still consists of
  // its founders, from whose IDs the cluster ID was derived.
  const hasOnlyFounders =
    survey.hasMemberList && idHex(clusterIdOf(survey.members.map(({ id }) => BigInt(`0x${id}`)))) === survey.clusterId;
  const find = async (member: RespondingMember): Promise<string[]> => {
    const metrics = metricsOf(member) ?? new Map();
    if (!isStockEtcd(member))
      return activeLabels(metrics, "etcd_ts_maintenance_initial_cluster_absent").flatMap(
        ({ names }) => names?.split(",") ?? [],
      );
    if (read === undefined || !hasOnlyFounders) return [];
    const list = parseUrlsMap(initialClusterOf(argumentsOf(await read(member.endpoint.url, "/debug/vars"), member)));
    const members = survey.members.map(({ name, peerUrls }) => ({ name, peerURLs: peerUrls }));
    const removedCount = (metricsOf(member)?.get("etcd_network_known_peers") ?? []).filter(
      ({ value }) => !value,
    ).length;
    return list.ok ? absentMembers(list.members, { members, removedCount }) : [];
  };
  return Promise.all(
    survey.members.map(async (member) =>
      isResponding(member) ? { ...member, absentMembers: await find(member) } : member,
    ),
  );
}

function initialClusterOf(args: readonly string[] = []): string {
  const flagValue = (name: string): string | undefined =>
    args
      .flatMap((arg, at) => {
        const [, given, value = args[at + 1] ?? ""] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
        return given === name ? value : [];
      })
      .at(-1);
  // With a configuration file, etcd ignores its other flags.
  return flagValue("config-file") ? "" : (flagValue("initial-cluster") ?? "");
}
