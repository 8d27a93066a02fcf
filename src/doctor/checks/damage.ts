/** Members that have found damage on their own disk. */
import { damageOf, identityFlags, metricsOf, nameOf, replaceStep, responding } from "../cluster-facts.ts";
import type { Etcdctl, Results, Step } from "../finding.ts";
import type { RespondingMember, Survey } from "../survey.ts";

export function* checkDamage(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey)) {
    const evidence = damageOf(member);
    const repairs = repairsOf(member);
    if (evidence.length === 0 && repairs.length > 0)
      yield {
        code: "disk-repaired",
        severity: "warning",
        memberId: member.id,
        summary: `member ${nameOf(member)} has repaired damaged files within the last 24 hours`,
        evidence: repairs,
        remedy: [{ text: "Check its disk. Its log says what was damaged, and where the files were set aside." }],
      };
    if (evidence.length === 0) continue;
    const isAlone = survey.hasMemberList && survey.members.every((other) => other === member || other.isLearner);
    yield {
      code: "disk-damaged",
      severity: "critical",
      memberId: member.id,
      summary: `the disk of member ${nameOf(member)} is damaged`,
      evidence: [...evidence, ...repairs],
      remedy: isAlone
        ? rescueSteps(member, etcdctl)
        : [replaceStep(survey, member, "Check its disk. While the others have a quorum, stop it, and")],
    };
  }
}

function repairsOf(member: RespondingMember): string[] {
  const samples = metricsOf(member)?.get("etcd_ts_disk_recent_repairs") ?? [];
  return samples.filter(({ value }) => value > 0).map(({ labels, value }) => `repairs by ${labels.method}: ${value}`);
}

function rescueSteps(member: RespondingMember, etcdctl: Etcdctl): Step[] {
  const own = etcdctl(member.endpoint.url);
  const cluster = (member.peerUrls.length > 0 ? member.peerUrls : ["PEER_URL"]).map((url) => `${member.name}=${url}`);
  return [
    {
      text: "Do not stop it: it would not start again. Rewrite its database, which works while the damaged pages are cached:",
      command: [...own, "defrag"],
    },
    {
      text: "Save its data, which works if the database is intact:",
      command: [...own, "snapshot", "save", "rescue.db"],
    },
    {
      text: "If the damage stays, stop it, and restore that file or else a backup:",
      command: [
        ...["etcdutl", "snapshot", "restore", "rescue.db", "--data-dir=NEW_DATA_DIR"],
        ...identityFlags(member),
        `--initial-cluster=${cluster.join(",")}`,
        // The member's ID follows from its present token, so this is another one.
        `--initial-cluster-token=restored-${member.id}`,
        ...["--bump-revision=1000000000", "--mark-compacted"],
      ],
    },
    {
      text: "If there is no such file, stop it, and print a plan for recovery from its own files. Add --salvage if it asks for that, which lists what is lost:",
      command: ["etcdutl", "recover", "DATA_DIR", "--data-dir=NEW_DATA_DIR", ...identityFlags(member)],
    },
  ];
}
