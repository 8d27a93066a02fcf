/** Checks for certificates that are about to expire, and for stale backups. */
import { reading } from "../../../base/text/printed-command.ts";
import { metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Finding, Results, Skip } from "../finding.ts";
import { metricValue } from "../metrics.ts";
import type { Certificate, RespondingMember, Survey } from "../survey.ts";
import { BACKUP_ENDED, checkBackupEvidence, isInFuture, RESTORABLE_TIME } from "./backup-evidence.ts";
import { progressOf } from "./follow.ts";
import { missingMetrics } from "./latency.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const NOTICE_MS = 30 * DAY_MS;
/**
 * Warn only once less than this fraction of a certificate's lifetime is left. Short-lived certificates are usually
 * renewed with a third left.
 */
const NOTICE_SHARE = 0.2;
/** An older backup is stale. Even an idle cluster extends its archive every minute. */
const BACKUP_AGE_MS_MAX = 5 * MINUTE_MS;
/**
 * How long backup attempts may fail before doctor warns. This outlasts a leader election or a handover of the backup to
 * another member, during which failures are normal.
 */
const FAILING_MS_MAX = 30_000;

export function* checkCertificates(survey: Survey): Results {
  const ports = new Set([
    ...survey.endpoints.map(({ port }) => port),
    ...survey.members.flatMap(({ endpoint, peerPorts }) => [...(endpoint ? [endpoint.port] : []), ...peerPorts]),
  ]);
  const secure = [...ports].filter(({ isTls }) => isTls);
  if (secure.length === 0) yield { skipped: "no URL uses TLS" };
  const seen = new Map<string, { certificate: Certificate; urls: string[] }>();
  for (const certificate of secure.length === 0 ? [] : (survey.ownCertificates ?? []))
    seen.set(JSON.stringify(certificate), { certificate, urls: [] });
  for (const { url, certificates } of secure) {
    // Peer ports are often firewalled from clients. That hides nothing if the member lists its certificates itself.
    const isListed = survey.members.some(
      ({ id, peerUrls }) => peerUrls.includes(url) && survey.trust?.lists.get(id)?.ok,
    );
    if (!certificates.ok && !isListed) yield { skipped: `${url}: ${certificates.reason}` };
    for (const certificate of certificates.ok ? certificates.value : []) {
      const key = JSON.stringify(certificate);
      seen.set(key, { certificate, urls: [...(seen.get(key)?.urls ?? []), url] });
    }
  }
  for (const { certificate, urls } of seen.values()) {
    const verdict = validity(certificate, survey.atMs);
    if (verdict === undefined) continue;
    const { role, commonName, serial, notBeforeMs, notAfterMs } = certificate;
    const isPeer =
      role === "server" && urls.every((url) => survey.members.some(({ peerUrls }) => peerUrls.includes(url)));
    yield {
      ...verdict,
      summary: `the ${isPeer ? "peer" : role} certificate ${commonName === "" ? "" : `"${commonName}" `}${verdict.summary}`,
      evidence: [
        role === "client"
          ? "given with --cert"
          : urls.length === 0
            ? "given with --cacert"
            : `used at ${urls.join(", ")}`,
        `serial ${serial}, valid from ${timeText(notBeforeMs)} to ${timeText(notAfterMs)}`,
      ],
      remedy: [
        {
          text: "Check this machine's clock, then renew the certificate and replace its file. To identify the file:",
          command: reading`openssl x509 -noout -serial -dates -in CERT_FILE`,
        },
      ],
    };
  }
  yield* checkJoinCertificates(survey);
}

/**
 * Checks the --join-cert certificates. Even an expired one is only a warning, because the member needs it only to
 * rejoin.
 */
function* checkJoinCertificates(survey: Survey): Results {
  for (const member of responding(survey)) {
    const certificate = member.endpoint.activities?.[0]?.joinCertificate;
    const verdict = certificate && validity(certificate, survey.atMs);
    if (certificate === undefined || verdict === undefined) continue;
    const { serial, notBeforeMs, notAfterMs } = certificate;
    yield {
      code: verdict.code === "certificate-invalid" ? "cannot-rejoin" : verdict.code,
      severity: "warning",
      memberId: member.id,
      summary: `the join certificate of member ${nameOf(member)} ${verdict.summary}`,
      evidence: [`serial ${serial}, valid from ${timeText(notBeforeMs)} to ${timeText(notAfterMs)}`],
      remedy: [
        { text: "It needs that to rejoin after a loss of its data. Renew it, and replace the file at --join-cert." },
      ],
    };
  }
}

export function validity(
  { notBeforeMs, notAfterMs }: Pick<Certificate, "notBeforeMs" | "notAfterMs">,
  nowMs: number,
): Pick<Finding, "code" | "severity" | "summary"> | undefined {
  const leftMs = notAfterMs - nowMs;
  if (leftMs < 0)
    return { code: "certificate-invalid", severity: "critical", summary: `expired ${ageText(-leftMs)} ago` };
  if (nowMs < notBeforeMs) return { code: "certificate-invalid", severity: "critical", summary: "is not valid yet" };
  if (leftMs < Math.min(NOTICE_MS, (notAfterMs - notBeforeMs) * NOTICE_SHARE))
    return { code: "certificate-expiring", severity: "warning", summary: `expires in ${ageText(leftMs)}` };
  return undefined;
}

export function checkBackup(survey: Survey): Results {
  return [...checkBackupEvidence(survey), ...checkBackupAge(survey)];
}

function checkBackupAge(survey: Survey): Results {
  if (survey.archive === undefined) return checkBackupMetrics(survey);
  const { url, newestMs, ageMsMax, isMissing } = survey.archive;
  if (!newestMs.ok && isMissing === true) return [missingBackup(newestMs.reason)];
  if (!newestMs.ok) return [{ skipped: `cannot read the archive: ${newestMs.reason}` }];
  return survey.atMs - newestMs.value > ageMsMax ? [staleUnlessStandbyLags(survey, newestMs.value, url)] : [];
}

function* checkBackupMetrics(survey: Survey): Results {
  yield* missingMetrics(survey);
  const shippers = responding(survey)
    .flatMap((member) => metricsOf(member) ?? [])
    .filter((metrics) => metrics.has(RESTORABLE_TIME));
  // `backup-ended` reports these members.
  if (shippers.length > 0 && shippers.every((metrics) => metricValue(metrics, BACKUP_ENDED) === 1)) return;
  if (shippers.length === 0) {
    yield { skipped: "no member reports a backup, and no --backup-url was given" };
    return;
  }
  const timesMs = (name: string): number[] => shippers.map((metrics) => 1000 * (metricValue(metrics, name) ?? 0));
  const plausible = timesMs(RESTORABLE_TIME).filter((timeMs) => !isInFuture(survey, timeMs));
  if (plausible.length === 0) return;
  const newestMs = Math.max(...plausible);
  const ageMs = survey.atMs - (newestMs || Math.min(...timesMs("process_start_time_seconds")));
  const hasFailed = shippers.some((metrics) => (metricValue(metrics, "etcd_ts_backup_failures_total") ?? 0) > 0);
  if (newestMs === 0 && hasFailed) yield staleBackup(survey, newestMs, "BACKUP_URL");
  else if (ageMs > BACKUP_AGE_MS_MAX) yield staleUnlessStandbyLags(survey, newestMs, "BACKUP_URL");
  else if (newestMs === 0) yield { skipped: "the first backup is not complete yet" };
  else for (const member of responding(survey)) yield* checkMemberBackup(survey, member);
}

/**
 * Checks one member's continuous backup. A recent backup by another member proves nothing, because each member may have
 * its own archive, and no metric shows whether an archive is shared. Shared or not, the metrics of a member that
 * uploads, or has failed to upload, show whether that member can reach the backup store. A member that does neither is
 * not checked: it would start uploading within seconds if its archive stopped advancing.
 */
function* checkMemberBackup(survey: Survey, member: RespondingMember): Results {
  const metrics = metricsOf(member);
  if (metrics?.has(RESTORABLE_TIME) !== true) return;
  const value = (name: string): number => metricValue(metrics, name) ?? 0;
  const isShipping = value("etcd_ts_backup_is_shipping") === 1;
  if (!isShipping && value("etcd_ts_backup_failures_total") === 0) return;
  const newestMs = 1000 * value(RESTORABLE_TIME);
  const failingMs = 1000 * value("etcd_ts_backup_failing_seconds");
  const isFailing = failingMs >= FAILING_MS_MAX;
  if (!isFailing && survey.atMs - newestMs <= BACKUP_AGE_MS_MAX) return;
  const subject = `the backup of member ${nameOf(member)}`;
  // Lag and a missing leader are not the backup store's fault, and other checks report them.
  if (member.isBehind === true || metricValue(metrics, "etcd_server_has_leader") === 0) {
    yield { skipped: `${subject} cannot be judged until the member has caught up with a leader` };
    return;
  }
  if (!isFailing && survey.atMs - 1000 * value("process_start_time_seconds") <= BACKUP_AGE_MS_MAX) {
    yield { skipped: `${subject} is not up to date yet; the member has just started` };
    return;
  }
  const age = newestMs === 0 ? "has never succeeded" : `is ${ageText(survey.atMs - newestMs)} old`;
  yield {
    code: "backup-stale",
    severity: "warning",
    memberId: member.id,
    summary: `${subject} ${isFailing ? `has been failing for ${ageText(failingMs)}` : age}`,
    evidence: [
      newestMs === 0 ? "it has seen no restorable time" : `its newest restorable time is ${timeText(newestMs)}`,
      "if it has an archive of its own, the backups of other members do not update that",
    ],
    remedy: [
      {
        text: `Look for "backup failed" in the log of ${nameOf(member)}. Check that it can write to its --backup-url, and that there is free space. It then resumes by itself.`,
      },
    ],
  };
}

/**
 * Reports a stale backup, unless the member is a standby whose lag behind its source cluster explains the age. A
 * standby can only back up what it has copied, and follow.ts reports that lag.
 */
function staleUnlessStandbyLags(survey: Survey, newestMs: number, url: string): Finding | Skip {
  const lagMs = 1000 * Math.max(0, ...responding(survey).map((member) => progressOf(member)?.lagSeconds ?? 0));
  if (lagMs < MINUTE_MS || survey.atMs - lagMs - newestMs > BACKUP_AGE_MS_MAX)
    return staleBackup(survey, newestMs, url);
  return { skipped: `the backup ends at ${timeText(newestMs)}, and advances only when the standby's copy does` };
}

function missingBackup(reason: string): Finding {
  return {
    code: "backup-stale",
    severity: "warning",
    summary: "the backup location does not exist",
    evidence: [reason],
    remedy: [
      { text: "Check --backup-url, and that its volume is mounted here. If both are right, there is no backup." },
    ],
  };
}

function staleBackup({ atMs }: Survey, newestMs: number, url: string): Finding {
  return {
    code: "backup-stale",
    severity: "warning",
    summary: newestMs === 0 ? "no backup has succeeded" : `the backup is ${ageText(atMs - newestMs)} old`,
    evidence: [
      newestMs === 0 ? "this cluster has no restorable time" : `the newest restorable time is ${timeText(newestMs)}`,
    ],
    remedy: [
      {
        text: "Read the logs of the members or of the backup job. To see what can be restored:",
        command: reading`etcdutl backup list ${url}`,
      },
    ],
  };
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, "");
}

function ageText(ms: number): string {
  if (ms >= 2 * DAY_MS) return `${Math.round(ms / DAY_MS)} days`;
  const minutes = Math.ceil(ms / MINUTE_MS);
  return minutes >= 120 ? `${Math.round(minutes / 60)} hours` : `${minutes} min`;
}
