/** Members whose flags would not bring them back after losing their data. They report that in their metrics. */
import { changing } from "../../base/text/printed-command.ts";
import { metricsOf, nameOf, rejoinRisk, responding } from "../cluster-facts.ts";
import type { Finding, Results } from "../finding.ts";
import type { RespondingMember, Survey } from "../survey.ts";

export function* checkRejoin(survey: Survey): Results {
  for (const member of responding(survey)) {
    if (metricsOf(member) === undefined) yield { skipped: `the metrics of ${nameOf(member)} are unavailable` };
    if (rejoinRisk(member, "initial-cluster")) yield incompleteList(survey, member);
    if (rejoinRisk(member, "credentials"))
      yield cannotRejoin(member, "its join credentials are missing or refused, or lack the root role", {
        text: "Its log has the error. Put root's password in a file, and restart it with its usual flags and:",
        command: changing`etcd --join-user=root --join-password-file=PASSWORD_FILE`,
      });
    if (rejoinRisk(member, "client-urls"))
      yield cannotRejoin(member, "it cannot use the client URL of any other voter", {
        text: "Its log has the error. Check the others' --advertise-client-urls, the firewall, and its --join-cacert and --join-cert.",
      });
  }
}

function incompleteList(survey: Survey, member: RespondingMember): Finding {
  const list = survey.members.flatMap(({ name, peerUrls }) =>
    name === "" ? [] : peerUrls.map((url) => `${name}=${url}`),
  );
  return {
    code: "initial-cluster-incomplete",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} could start a second cluster if it lost its data`,
    evidence: ["its --initial-cluster names no other member, or the members that it lacks form a quorum"],
    remedy: [
      {
        text: "List all members in its configuration, and restart it with its usual flags and:",
        command: changing`etcd --initial-cluster=${list.join(",") || "MEMBERS"}`,
      },
    ],
  };
}

function cannotRejoin(member: RespondingMember, evidence: string, step: Finding["remedy"][number]): Finding {
  return {
    code: "cannot-rejoin",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} could not rejoin if it lost its data`,
    evidence: [evidence],
    remedy: [step],
  };
}
