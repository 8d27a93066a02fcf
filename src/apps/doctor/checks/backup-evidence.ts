/**
 * Checks for backup problems that could make a restore pick the wrong data: diverging backup histories, and wrong
 * clocks. `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments.
 */
import { changing, reading } from "../../../base/text/printed-command.ts";
import { metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Finding, Results } from "../finding.ts";
import { activeLabels, metricValue } from "../metrics.ts";
import type { Survey } from "../survey.ts";

export const RESTORABLE_TIME = "etcd_ts_backup_restorable_timestamp_seconds";
export const BACKUP_ENDED = "etcd_ts_backup_ended";
/** Tolerance for timestamps in the future. Synchronized clocks differ by far less. */
const AHEAD_MS_MAX = 5 * 60_000;

export function isInFuture({ atMs }: Survey, timeMs: number): boolean {
  return timeMs - atMs > AHEAD_MS_MAX;
}

export function* checkBackupEvidence(survey: Survey): Results {
  const reported = new Set<string>();
  for (const member of responding(survey)) {
    const metrics = metricsOf(member);
    if (metrics === undefined) continue;
    for (const { history = "", url = "" } of activeLabels(metrics, "etcd_ts_backup_rival_histories")) {
      if (reported.has(history)) continue;
      reported.add(history);
      yield rivalHistories(url || "BACKUP_URL", `${nameOf(member)} ships to history ${history}`, history);
    }
    if (metricValue(metrics, BACKUP_ENDED) === 1) yield { ...endedBackup(nameOf(member)), memberId: member.id };
    if (metricValue(metrics, "etcd_ts_backup_lacks_recipient") === 1)
      yield {
        ...plaintext(`${nameOf(member)} has no --backup-recipient, so it uploads nothing`),
        summary: "a member cannot write to the encrypted backup",
        memberId: member.id,
      };
    const timeMs = 1000 * (metricValue(metrics, RESTORABLE_TIME) ?? 0);
    if (isInFuture(survey, timeMs)) yield { ...clockAhead(nameOf(member), timeMs), memberId: member.id };
  }
  const { url = "", newestMs, heads = [] } = survey.archive ?? {};
  if (heads.length > 1 && reported.size === 0)
    yield rivalHistories(url, `the candidates are ${heads.join(", ")}`, "ID");
  if (survey.archive?.isPartlyPlaintext === true) yield plaintext("part of the current history is in plaintext");
  if (newestMs?.ok === true && isInFuture(survey, newestMs.value)) yield clockAhead("the archive", newestMs.value);
}

/**
 * For a local backup directory, returns a hint on where to run the commands. Doctor often runs on a different machine.
 */
function localDirectoryHint(url: string): string {
  const isDirectory = url.startsWith("file:") || url.startsWith("/");
  return isDirectory ? "Run these commands on the machine that has this directory, as its owner or with sudo. " : "";
}

function rivalHistories(url: string, evidence: string, history: string): Finding {
  return {
    code: "backup-rival-histories",
    severity: "critical",
    summary: "the backup holds data that this cluster does not continue",
    evidence: [evidence, "an empty restart, an old volume or a second cluster at the same URL causes this"],
    remedy: [
      {
        text: `${localDirectoryHint(url)}Compare the histories. If this cluster has lost its data, stop it and restore the other one:`,
        command: reading`etcdutl backup list ${url}`,
      },
      {
        text: "If this cluster has the right data, stop any other that uses this URL, and record your choice:",
        command: changing`etcdutl backup choose ${url} --history=${history}`,
      },
    ],
  };
}

function endedBackup(name: string): Finding {
  return {
    code: "backup-ended",
    severity: "critical",
    summary: `member ${name} has lost its backup settings`,
    evidence: [
      "it has backed up before, and now runs without --backup-url",
      "an upgrade that rewrites the manifest or unit file causes this",
    ],
    remedy: [
      { text: "Put --backup-url and the other backup settings back, and restart the member." },
      { text: "If the backup was ended on purpose, or this is a clone, start the member once with --backup-ended." },
    ],
  };
}

function clockAhead(subject: string, timeMs: number): Finding {
  return {
    code: "backup-clock-ahead",
    severity: "warning",
    summary: `${subject} has a backup time in the future`,
    evidence: [`the newest restorable time is ${new Date(timeMs).toISOString()}`],
    remedy: [
      { text: "Correct the clock of the member, the backup job or this machine. Until then, use --to-revision." },
    ],
  };
}

function plaintext(evidence: string): Finding {
  return {
    code: "backup-plaintext",
    severity: "warning",
    summary: "an encrypted backup is also written without encryption",
    evidence: [evidence],
    remedy: [
      {
        text: "Give every member --backup-recipient, and every backup job --recipient. Stored plaintext stays until it expires.",
      },
    ],
  };
}
