/**
 * Checks for members whose flags would not let them rejoin after losing their data. Members report this in their
 * metrics.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { changing } from "../../../base/text/printed-command.ts";
import { metricsOf, nameOf, rejoinRisk, responding, rootLoginOf, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Results } from "../finding.ts";
import type { RespondingMember, Survey } from "../survey.ts";

export function* checkRejoin(survey: Survey, etcdctl: Etcdctl): Results {
  for (const member of responding(survey)) {
    if (metricsOf(member) === undefined) yield { skipped: `the metrics of ${nameOf(member)} are unavailable` };
    if (rejoinRisk(member, "initial-cluster")) yield incompleteList(survey, member);
    if (rejoinRisk(member, "credentials"))
      yield cannotRejoin(
        member,
        "its join credentials are missing or refused, or lack the root role",
        ...credentialSteps(member, etcdctl(workingEndpoint(survey))),
      );
    if (rejoinRisk(member, "client-urls"))
      yield cannotRejoin(member, "it cannot use the client URL of any other voter", {
        text: "Its log has the error. Check the others' --advertise-client-urls, the firewall, and its --join-cacert and --join-cert.",
      });
  }
}

function credentialSteps(member: RespondingMember, etcdctl: readonly string[]): Step[] {
  const { method = "password", new_user: name = "" } = rootLoginOf(member);
  if (method === "password")
    return [
      {
        text: "Its log has the error. Put root's password in a file, and restart it with its usual flags and:",
        command: changing`etcd --join-user=root --join-password-file=PASSWORD_FILE`,
      },
    ];
  if (method === "other-user")
    return [
      {
        text: "Root has no password. Put that of a user with the root role in a file, and restart it with its usual flags and:",
        command: changing`etcd --join-user=USER --join-password-file=PASSWORD_FILE`,
      },
    ];
  const removal = method === "certificate" ? "" : "Remove its --join-user and --join-password-file. ";
  const restart = {
    text: `Root has no password. ${removal}Let the member read root's certificate and key, and restart it with its usual flags and:`,
    command: changing`etcd --join-cert=ROOT_CERT_FILE --join-key=ROOT_KEY_FILE`,
  };
  if (name === "") return [restart];
  return [
    restart,
    {
      text: `Or, without a restart, if only members have certificates for ${JSON.stringify(name)}, add that user once:`,
      command: changing`${etcdctl} user add ${name} --no-password`,
    },
    { text: "And give it the root role:", command: changing`${etcdctl} user grant-role ${name} root` },
  ];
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

function cannotRejoin(member: RespondingMember, evidence: string, ...remedy: Step[]): Finding {
  return {
    code: "cannot-rejoin",
    severity: "warning",
    memberId: member.id,
    summary: `member ${nameOf(member)} could not rejoin if it lost its data`,
    evidence: [evidence],
    remedy,
  };
}
