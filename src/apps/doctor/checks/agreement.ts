/** Checks that the members have the same key-value hash and state, and run the same version. */

import type { Step } from "../../../base/remedy/problem.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import {
  metricsOf,
  nameOf,
  namesOf,
  replaceSteps,
  reportsDifference,
  responding,
  saveStep,
  snapshotName,
  workingEndpoint,
} from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import type { Difference, KeyHash, MemberSurvey, Survey } from "../survey.ts";
import { separations } from "./identity.ts";

type Hashed = KeyHash & { readonly member: MemberSurvey };

const MISMATCH = "etcd_ts_maintenance_hash_mismatch";

export function* checkHashes(survey: Survey, etcdctl: Etcdctl): Results {
  yield* compareHashes(survey, etcdctl);
  yield* compareState(survey, etcdctl);
  const witnesses = responding(survey).filter((member) => metricValue(metricsOf(member) ?? new Map(), MISMATCH));
  if (witnesses.length === 0) return;
  yield {
    code: "compaction-hash-mismatch",
    severity: "critical",
    summary: "the members found different data at a compaction",
    evidence: [`${MISMATCH} is set on ${namesOf(witnesses)}`],
    remedy: [
      {
        text: "Their logs name the member that differed. Replace it only if doctor reports hash-mismatch for it too. To compare the present data:",
        command: reading`${etcdctl(workingEndpoint(survey))} endpoint hashkv --cluster`,
      },
    ],
  };
}

function* compareHashes(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  if (members.every(({ hash }) => hash === undefined)) {
    const isAlone = members.filter(({ isLearner }) => !isLearner).length < 2;
    yield { skipped: isAlone ? "there is no second voter to compare with" : "no hashes were requested" };
    return;
  }
  for (const member of members) {
    if (member.hash?.ok !== true)
      yield { skipped: `${nameOf(member)}: ${member.hash?.reason ?? (member.isLearner ? "learner" : "lagging")}` };
  }
  const comparable = comparableHashes(survey);
  if (comparable.length > 1) yield { skipped: "the members' hashes start at different compaction revisions" };
  for (const hashes of comparable) {
    const groups = grouped(hashes, ({ hash }) => hash);
    if (groups.length > 1) yield mismatch(survey, groups, etcdctl);
  }
}

/**
 * Groups the members' hashes by compaction revision, largest group first. A hash covers the revisions since the last
 * compaction, so only hashes in one group are comparable.
 */
function comparableHashes(survey: Survey): Hashed[][] {
  const hashed = responding(survey).flatMap((member) => (member.hash?.ok ? { ...member.hash.value, member } : []));
  return grouped(hashed, ({ compactRevision }) => compactRevision);
}

export function hashesDiffer(survey: Survey): boolean {
  return comparableHashes(survey).some((hashes) => hashes.some(({ hash }) => hash !== hashes[0]!.hash));
}

/** Returns the voters that have the same hash if they form a majority, and otherwise an empty list. */
export function agreeingMajority(survey: Survey): MemberSurvey[] {
  const [largest = []] = grouped(comparableHashes(survey)[0] ?? [], ({ hash }) => hash);
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  return survey.hasMemberList && largest.length > voters.length / 2 ? largest.map(({ member }) => member) : [];
}

function mismatch(survey: Survey, groups: readonly Hashed[][], etcdctl: Etcdctl): Finding {
  const [largest = [], ...rest] = groups.map((group) => group.map(({ member }) => member));
  const outliers = agreeingMajority(survey).includes(largest[0]!) ? rest.flat() : [];
  return {
    code: "hash-mismatch",
    severity: "critical",
    summary:
      outliers.length > 0
        ? `the data of ${namesOf(outliers)} differs from the majority's`
        : "the members' data differs",
    evidence: groups
      .flat()
      .map(({ member, hash, revision }) => `${nameOf(member)}: hash ${hash} at revision ${revision}`),
    remedy: disagreementSteps(survey, { outliers, involved: [...largest, ...rest.flat()] }, etcdctl),
  };
}

/** `outliers` are the members that differ from an agreeing majority. There are none if no majority agrees. */
function disagreementSteps(
  survey: Survey,
  { outliers, involved }: Record<"outliers" | "involved", readonly MemberSurvey[]>,
  etcdctl: Etcdctl,
): Step[] {
  if (separations(survey).length > 0) return [{ text: "Follow the steps of separate-clusters." }];
  const save = (member: MemberSurvey): Step =>
    responding(survey).some((each) => each === member && reportsDifference(each))
      ? { text: `Keep the data directory of ${nameOf(member)}, which gives no snapshot.` }
      : saveStep(survey, { subject: `member-${member.id}`, name: nameOf(member) }, etcdctl(member.endpoint!.url));
  if (outliers.length > 0)
    return outliers.flatMap((member) => [save(member), ...replaceSteps(survey, member, "Stop it, and")]);
  return [
    ...involved.map(save),
    {
      text: "No majority agrees, so empty no member. Bring back the voters that are down, or compare the data to choose one.",
    },
  ];
}

/** Reports what the hashes do not cover: later revisions, and all state other than keys. */
function* compareState(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  // Only the endpoint that stands for a member counts. Another one may be a load balancer.
  const pairsOf = (kind: Difference["kind"]) =>
    (survey.differences ?? []).flatMap(({ ends, evidence, ...each }) => {
      const pair = members.filter(({ endpoint }) => ends.some(({ url }) => url === endpoint.url));
      return each.kind === kind && pair.length === 2 ? { pair, evidence } : [];
    });
  const [differing, unknown] = [pairsOf("state"), pairsOf("unknown")];
  for (const { pair } of unknown) yield { skipped: `${namesOf(pair)} could not be compared at one Raft index` };
  // In these cases another finding has the same steps.
  if (differing.length === 0 || hashesDiffer(survey) || members.some(reportsDifference)) return;
  const agreeing = (member: MemberSurvey): MemberSurvey[] =>
    members.filter(
      (other) =>
        other === member ||
        ![...differing, ...unknown].some(({ pair }) => pair.every((each) => each === member || each === other)),
    );
  const isVoter = ({ isLearner }: MemberSurvey): boolean => !isLearner;
  const isSampled = (member: MemberSurvey): boolean => member.endpoint?.statusFailure === undefined;
  const isInMajority = (member: MemberSurvey): boolean =>
    survey.hasMemberList &&
    agreeing(member).filter(isVoter).filter(isSampled).length > survey.members.filter(isVoter).length / 2;
  const involved = members.filter((member) => differing.some(({ pair }) => pair.includes(member)));
  const outliers = involved.some(isInMajority) ? involved.filter((member) => !isInMajority(member)) : [];
  yield {
    code: "state-mismatch",
    severity: "critical",
    summary: `at the same Raft index, ${outliers.length > 0 ? `the state of ${namesOf(outliers)} differs from the majority's` : "the members' state differs"}`,
    evidence: differing.flatMap(({ evidence }) => evidence),
    remedy: disagreementSteps(survey, { outliers, involved }, etcdctl),
  };
}

/**
 * Reports members with different minor versions. Patch versions may differ, because etcd and etcd-ts can run in one
 * cluster.
 */
export function* checkVersions(survey: Survey, etcdctl: Etcdctl): Results {
  const members = responding(survey);
  if (grouped(members, ({ state }) => state.version.split(".", 2).join(".")).length < 2) return;
  yield {
    code: "version-skew",
    severity: "warning",
    summary: "the members run different minor versions",
    evidence: members.map((member) => `${nameOf(member)}: ${member.state.version}`),
    remedy: [
      {
        text: "Finish the upgrade or downgrade, one member at a time. Save a snapshot first:",
        command: changing`${etcdctl(workingEndpoint(survey))} snapshot save ${snapshotName(survey, "upgrade")}`,
      },
    ],
  };
}

/** Groups items by key, largest group first. */
function grouped<T>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const keys = [...new Set(items.map(keyOf))];
  return keys.map((key) => items.filter((item) => keyOf(item) === key)).sort((a, b) => b.length - a.length);
}
