/** Checks that the endpoints are the members of one cluster, and that it is the cluster that was configured. */
import { reading } from "../../../base/text/printed-command.ts";
import { IGNORED_LIST_ADVICE } from "../../../start/join/rules/ignored-list.ts";
import { nameOf, responding, saveStep, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import type { Difference, Survey } from "../survey.ts";

export function* checkIdentity(survey: Survey, etcdctl: Etcdctl): Results {
  const separate = separations(survey);
  if (separate.length > 0) yield separateClusters(survey, separate, etcdctl);
  for (const member of responding(survey)) {
    const urls = survey.endpoints.flatMap(({ url, state }) => (state?.id === member.id ? url : []));
    if (urls.length > 1 && separate.length === 0) yield { note: `${urls.join(", ")} all lead to ${nameOf(member)}` };
  }
  const misconfigured = responding(survey).filter(({ absentMembers = [] }) => absentMembers.length > 0);
  if (misconfigured.length === 0) return;
  yield {
    code: "initial-cluster-ignored",
    severity: "warning",
    summary: `--initial-cluster is not in force: it lists more members than the cluster's ${survey.members.length}`,
    evidence: misconfigured.map(
      (member) => `${nameOf(member)} lists ${member.absentMembers!.join(", ")}, which the cluster does not have`,
    ),
    remedy: [
      {
        text: `To fix that, ${IGNORED_LIST_ADVICE}. The members in force:`,
        command: reading`${etcdctl(workingEndpoint(survey))} member list --consistency=s -w table`,
      },
    ],
  };
}

/** Returns the pairs of endpoints that have the same cluster ID, but do not share a Raft log. */
export function separations({ differences = [] }: Survey): Difference[] {
  return differences.filter(({ kind }) => kind === "copies" || kind === "split");
}

function separateClusters(survey: Survey, separate: readonly Difference[], etcdctl: Etcdctl): Finding {
  const urls = [...new Set(separate.flatMap(({ ends }) => ends.map(({ url }) => url)))];
  const copied = new Set(separate.flatMap(({ kind, ends }) => (kind === "copies" ? ends[0]!.memberId : [])));
  return {
    code: "separate-clusters",
    severity: "critical",
    summary: "the endpoints have one cluster ID, but belong to separate clusters",
    evidence: [
      ...[...copied].map((id) => `several processes respond as member ${id}: they run on copies of one data directory`),
      // With n endpoints there are up to n² pairs. Those with the first endpoint show the difference.
      ...separate.flatMap(({ ends, evidence }) => (ends[0]!.url === urls[0] ? evidence : [])),
    ],
    remedy: [
      { text: "Each may hold writes that the others lack. Stop the clients, and empty no data directory yet." },
      ...urls.map((url, at) => saveStep(survey, { subject: `separate-${at + 1}`, name: url }, etcdctl(url))),
      {
        text: "Compare them with `etcdctl diff`, and keep one cluster. Stop the other members, move their data directories aside, and add them to it with --join.",
      },
    ],
  };
}
