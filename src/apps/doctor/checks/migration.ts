/**
 * Checks for obstacles to replacing a cluster's members with etcd-ts. docs/guide/migration.md gives the reasons. A
 * critical finding must be fixed before the first member is stopped; a warning is handled when a member is replaced.
 */
import { changing } from "../../../base/text/printed-command.ts";
import { parseVersion } from "../../../base/text/semver.ts";
import { metricsOf, nameOf, namesOf, productOf, workingEndpoint } from "../cluster-facts.ts";
import type { Etcdctl, Finding, Skip } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import { type MemberSetup, V2_KEYS_PATH } from "../migration-survey.ts";
import type { Report } from "../report.ts";
import type { RespondingMember, Survey } from "../survey.ts";

export interface MigrationFacts {
  readonly survey: Survey;
  readonly setups: readonly MemberSetup[];
  /** The report of doctor's regular checks. */
  readonly report: Report;
}

/**
 * Something that no client can check, whatever its permissions. By contrast, a `Skip` is a check that doctor can
 * normally run but could not run this time.
 */
export interface Invisible {
  readonly invisible: string;
}

export type MigrationResults = Iterable<Finding | Skip | Invisible>;

export const GUIDE = "docs/guide/migration.md";
/** The minor version of etcd (3.7) whose file formats and protocols etcd-ts implements. */
export const OWN_MINOR = 7;
const OLDEST_MINOR = 5;
/** The oldest supported patch release of etcd 3.5. Earlier ones can store a wrong membership. */
const OLDEST_PATCH = 26;
const RSA_BITS_MIN = 2048;

/** Codes of regular findings that mean doctor lacks access, not that the cluster is faulty. */
const NO_ACCESS_CODES: readonly string[] = [
  "proxy-endpoint",
  "shared-client-url",
  "access-denied",
  "client-url-unreachable",
];
/** The regular checks that must pass before a member can be stopped safely. */
const HEALTH_CHECKS: readonly string[] = [
  "reachability",
  "quorum",
  "membership",
  "peer-urls",
  "lag",
  "alarms",
  "hashes",
];

/**
 * Returns the minor version, such as 6 for "3.6.1". Returns undefined if the text is not a version, and ±Infinity if
 * the major version is not 3.
 */
export function minorOf(text: string): number | undefined {
  const version = parseVersion(text);
  return version && (version.major === 3 ? version.minor : (version.major - 3) * Number.POSITIVE_INFINITY);
}

/**
 * Returns true if the member runs etcd-ts, and false if it runs etcd. etcd-ts and etcd 3.7 report the same version and
 * differ only in their metrics, so for that version the result is undefined if the metrics are unavailable.
 */
export function runsEtcdTs(member: RespondingMember): boolean | undefined {
  if (minorOf(member.state.version) !== OWN_MINOR) return false;
  const metrics = metricsOf(member);
  if (metrics === undefined || !metricValue(metrics, "etcd_server_id", { server_id: member.id })) return undefined;
  return productOf(member)?.name === "etcd-ts";
}

export function unmigrated({ setups }: MigrationFacts): MemberSetup[] {
  return setups.filter(({ member }) => runsEtcdTs(member) !== true);
}

export function* checkHealth({ survey, report }: MigrationFacts): MigrationResults {
  const voters = survey.members.filter(({ isLearner }) => !isLearner);
  const faults = report.findings.filter(({ check, code, severity }) => {
    if (NO_ACCESS_CODES.includes(code)) return false;
    // Ignore the finding no-fault-tolerance, because a healthy cluster of two voters has it too. The migration steps
    // warn that stopping one of two voters causes an outage.
    return severity === "critical" || (HEALTH_CHECKS.includes(check) && code !== "no-fault-tolerance");
  });
  if (faults.length > 0)
    yield {
      code: "cluster-unhealthy",
      severity: "critical",
      summary: "the cluster must be healthy before a member is stopped",
      evidence: faults.map(({ summary, code }) => `${summary} [${code}]`),
      remedy: [{ text: "Follow the steps of these findings." }],
    };
  for (const { code, summary } of report.findings) if (NO_ACCESS_CODES.includes(code)) yield { skipped: summary };
  // A single voter has no peer to compare hashes with, and a learner serves no hash. The regular check reports both
  // cases as skipped, but they must not make this check incomplete.
  const starts = new Set(voters.map(({ hash }) => (hash?.ok ? hash.value.compactRevision : undefined)));
  const areVotersCompared = voters.length === 1 || (starts.size === 1 && !starts.has(undefined));
  for (const { name, skipped } of report.checks)
    if (HEALTH_CHECKS.includes(name) && !(name === "hashes" && areVotersCompared))
      yield* skipped.map((reason) => ({ skipped: reason }));
  if (voters.length < survey.members.length) yield { invisible: "the hashes of learners" };
}

export function* checkReleases({ setups }: MigrationFacts): MigrationResults {
  const [old, unpatched, recent]: [string[], string[], string[]] = [[], [], []];
  for (const { member, clusterVersion, storage } of setups) {
    const [name, { version }] = [nameOf(member), member.state];
    const minor = minorOf(version);
    if (minor !== undefined && minor < OLDEST_MINOR) old.push(`${name} runs ${version}`);
    else if (minor === OLDEST_MINOR && parseVersion(version)!.patch < OLDEST_PATCH)
      unpatched.push(`${name} runs ${version}`);
    const cluster = clusterVersion.ok ? minorOf(clusterVersion.value) : undefined;
    if (!clusterVersion.ok) yield { skipped: `${name}: ${clusterVersion.reason}` };
    // A new cluster reports version 3.0 until its leader has heard from all members.
    else if (!cluster) yield { skipped: "the cluster version is not decided yet" };
    else if (cluster < OLDEST_MINOR) old.push(`the cluster version is ${clusterVersion.value}`);
    else if (cluster > OWN_MINOR) recent.push(`the cluster version is ${clusterVersion.value}`);
    // etcd-ts can open the data directory of a newer etcd release only while its storage version is 3.7 or older.
    const stored = storage.ok ? storage.value.version : "";
    if ((minorOf(stored) ?? minor ?? 0) > OWN_MINOR)
      recent.push(
        `${name} runs ${version}, with ${stored ? `the storage version ${stored}` : "an unknown storage version"}`,
      );
  }
  yield* obstacle("version-too-old", old, {
    summary: "etcd-ts cannot share a cluster with etcd 3.4 or older",
    text: "Upgrade the whole cluster to the newest etcd 3.5 first, one minor version at a time. Do not start etcd-ts in it before: that would crash the other members.",
  });
  yield* obstacle("version-unpatched", unpatched, {
    summary: `etcd 3.5 before 3.5.${OLDEST_PATCH} may have stored a wrong membership`,
    text: `Upgrade all members to the newest etcd 3.5 first: ${GUIDE}#from-etcd-35`,
  });
  yield* obstacle("version-too-new", recent, {
    summary: "etcd-ts does not open the data of etcd 3.8 or newer",
    text: `Stay with etcd, or first take the cluster back to the version 3.7: ${GUIDE}#to-etcd-38`,
  });
  if (setups.some(({ member }) => minorOf(member.state.version) === OLDEST_MINOR))
    yield { invisible: "whether peer URLs were changed with etcd 3.5.1 to 3.5.19" };
}

export function* checkDowngrade({ survey, setups }: MigrationFacts, etcdctl: Etcdctl): MigrationResults {
  const targets = setups.flatMap(({ storage }) => (storage.ok ? (storage.value.downgradeTarget ?? []) : []));
  // The downgrade state is cluster-wide, so a report from one member is enough.
  for (const { member, storage } of targets.length === 0 ? setups : [])
    yield storage.ok
      ? { invisible: "etcd 3.5 and older do not report a downgrade" }
      : { skipped: `${nameOf(member)}: ${storage.reason}` };
  // A downgrade to 3.7 is allowed, because that is how a newer release migrates to etcd-ts.
  const target = targets.find((each) => each && minorOf(each) !== OWN_MINOR);
  if (target === undefined) return;
  yield {
    code: "downgrade-enabled",
    severity: "critical",
    summary: `a downgrade to ${target} is in progress`,
    evidence: ["it holds the cluster at that version, and ends only when every member runs that release"],
    remedy: [
      {
        text: "Finish the downgrade first. Only if it is no longer wanted, cancel it:",
        command: changing`${etcdctl(workingEndpoint(survey))} downgrade cancel`,
      },
    ],
  };
}

export function* checkFlags(facts: MigrationFacts): MigrationResults {
  const members = new Map<string, RespondingMember[]>();
  for (const { member, commandLine } of unmigrated(facts)) {
    if (!commandLine.ok) {
      yield { skipped: `${nameOf(member)}: no command line of etcd was seen (${commandLine.reason})` };
      continue;
    }
    if (commandLine.value.hasConfigFile) yield { invisible: `the configuration file of ${nameOf(member)}` };
    for (const refusal of commandLine.value.refusals) members.set(refusal, [...(members.get(refusal) ?? []), member]);
  }
  if (members.size === 0) return;
  yield {
    code: "flags-refused",
    severity: "warning",
    summary: "etcd-ts cannot be started with the present flags",
    evidence: [...members].map(([refusal, each]) => `${namesOf(each)}: ${refusal}`),
    remedy: [
      {
        text: "Change or remove them when you start etcd-ts on a member, and not before: the running release may not know the new names.",
      },
    ],
  };
}

/**
 * Checks etcd 3.5 members for keys of the v2 API. From etcd 3.6 on, no member serves such keys, and they do not prevent
 * startup.
 */
export function* checkV2Keys({ setups }: MigrationFacts): MigrationResults {
  const evidence: string[] = [];
  for (const { member, v2Keys, commandLine } of setups) {
    if ((minorOf(member.state.version) ?? 0) > OLDEST_MINOR) continue;
    if (!v2Keys.ok) yield { skipped: `${nameOf(member)}: ${v2Keys.reason}` };
    else if (v2Keys.value === undefined || (commandLine.ok && commandLine.value.emulatesV2))
      yield { invisible: "v2 keys from an earlier run with --enable-v2; etcd-ts exits if it finds any" };
    else if (v2Keys.value > 0) evidence.push(`${nameOf(member)} lists ${v2Keys.value} at ${V2_KEYS_PATH}`);
    else yield { invisible: "hidden keys, users and roles of the v2 API; etcd-ts exits if it finds any" };
  }
  yield* obstacle("v2-keys", evidence, {
    summary: "the cluster has keys of the v2 API, which neither etcd-ts nor a snapshot keeps",
    text: `Move their applications and the keys that you need to the v3 API first: ${GUIDE}#keys-of-the-v2-api`,
  });
}

export function* checkKeySizes({ survey }: MigrationFacts): MigrationResults {
  const ports = survey.members.flatMap(({ endpoint, peerPorts }) => [
    ...(endpoint ? [endpoint.port] : []),
    ...peerPorts,
  ]);
  const secure = [...survey.endpoints.map(({ port }) => port), ...ports].filter(({ isTls }) => isTls);
  const evidence: string[] = [];
  for (const { url, certificates } of secure) {
    if (!certificates.ok) yield { skipped: `${url}: ${certificates.reason}` };
    for (const { role, commonName, rsaBits } of certificates.ok ? certificates.value : [])
      if (rsaBits !== undefined && rsaBits < RSA_BITS_MIN)
        evidence.push(
          `the ${role} certificate "${commonName}"${role === "client" ? "" : ` at ${url}`} has ${rsaBits} bits`,
        );
  }
  if (secure.length > 0) yield { invisible: "the certificates of other clients, and CAs that no port sends" };
  yield* obstacle("rsa-key-short", evidence, {
    summary: `etcd-ts refuses RSA keys below ${RSA_BITS_MIN} bits`,
    text: "Replace these certificates first.",
  });
}

export function checkRevision({ setups }: MigrationFacts): MigrationResults {
  const beyond = setups.filter(({ member }) => member.state.revision > Number.MAX_SAFE_INTEGER);
  return obstacle(
    "revision-too-high",
    beyond.map(({ member }) => `${nameOf(member)} is at about ${member.state.revision.toExponential(2)}`),
    {
      summary: "etcd-ts supports only revisions below 2^53",
      text: "The members cannot be replaced. Copy the keys to a new cluster: docs/reference/compatibility.md#limits",
    },
  );
}

/** Returns one critical finding, or none if `evidence` is empty. */
function obstacle(code: string, evidence: readonly string[], words: { summary: string; text: string }): Finding[] {
  if (evidence.length === 0) return [];
  const { summary, text } = words;
  return [{ code, severity: "critical", summary, evidence: [...new Set(evidence)], remedy: [{ text }] }];
}
