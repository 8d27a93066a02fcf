/**
 * The next steps of a migration to etcd-ts, for a healthy cluster in which every member was surveyed. The steps cover
 * only one member. The leader may change or a member may fail in the meantime, so the last step is to run doctor again.
 */
import type { Step } from "../../../base/remedy/problem.ts";
import { changing, reading } from "../../../base/text/printed-command.ts";
import { nameOf, namesOf, snapshotName, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl } from "../finding.ts";
import type { MemberSetup } from "../migration-survey.ts";
import { GUIDE, type MigrationFacts, minorOf, OWN_MINOR, runsEtcdTs, unmigrated } from "./migration.ts";

export function* migrationSteps(facts: MigrationFacts, etcdctl: Etcdctl): Iterable<Step> {
  const { survey, setups } = facts;
  const remaining = unmigrated(facts).sort((a, b) => Number(a.member.state.isLeader) - Number(b.member.state.isLeader));
  const unknown = remaining.map(({ member }) => member).filter((member) => runsEtcdTs(member) === undefined);
  yield { text: `Read ${GUIDE}#before-you-start. ${rollbackAdvice(remaining)}` };
  if (remaining.length === setups.length)
    yield {
      text: "Save a snapshot, and keep it. With authentication, this needs the root role:",
      command: changing`${etcdctl(workingEndpoint(survey))} snapshot save ${snapshotName(survey, "before-migration")}`,
    };
  if (unknown.length > 0) {
    yield { text: `Nothing shows whether etcd-ts already runs on ${namesOf(unknown)}. Go on with ${GUIDE}#migrating` };
    return;
  }
  const [{ member, commandLine }, ...later] = remaining as [MemberSetup, ...MemberSetup[]];
  const name = nameOf(member);
  const voters = setups.map((setup) => setup.member).filter(({ isLearner }) => !isLearner);
  const successor = voters.find(runsEtcdTs);
  if (member.state.isLeader && successor !== undefined)
    yield {
      text: `${name} leads. Hand over to ${nameOf(successor)}, which runs etcd-ts:`,
      command: changing`${etcdctl(member.endpoint.url)} move-leader ${successor.id}`,
    };
  const outage = voters.length < 3 && !member.isLearner ? " The cluster is unavailable meanwhile." : "";
  if (commandLine.ok && commandLine.value.hasKubeadmPaths)
    yield {
      text: `${name} has kubeadm's certificate paths, and kubeadm regenerates an edited manifest. Switch this node as in docs/guide/kubernetes.md#switch-an-existing-cluster.${outage}`,
    };
  else {
    yield {
      text: `On the machine of ${name}, give etcd-ts that member's flags, variables and configuration file, and add --check-config. Fix what it reports.`,
    };
    yield {
      text: `Stop etcd on ${name}, and start etcd-ts with the corrected settings on the same data directory.${outage}`,
    };
  }
  const rest =
    later.length === 0 ? "" : ` After ${name}, etcd still runs on ${namesOf(later.map((each) => each.member))}.`;
  const endpoints = voters.map(({ endpoint }) => endpoint.url).join(",");
  yield { text: `Check again before you go on.${rest}`, command: reading`${etcdctl(endpoints)} doctor --migration` };
}

/**
 * Describes how to roll back to etcd. This depends on the oldest release in the cluster, which determines the cluster
 * version.
 */
function rollbackAdvice(remaining: readonly MemberSetup[]): string {
  const minors = remaining.map(({ member }) => minorOf(member.state.version)!);
  const oldest = Math.min(...minors);
  if (oldest > OWN_MINOR) return `For the way between etcd-ts and etcd 3.8, see ${GUIDE}#to-etcd-38`;
  if (oldest === OWN_MINOR) return "A member can go back to etcd 3.7 at any time, on the same data directory.";
  if (oldest === 5) return `There is no direct way back to etcd 3.5: ${GUIDE}#from-etcd-35`;
  const downgrade = `the way back needs a downgrade: ${GUIDE}#going-back-to-36`;
  return minors.filter((minor) => minor === oldest).length === 1
    ? `One member of etcd 3.6 is left. Once it is replaced, ${downgrade}`
    : `A member can go back to etcd 3.6 until the last one of that release is replaced. After that, ${downgrade}`;
}
