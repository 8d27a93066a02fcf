/** `etcdctl doctor`: examines a cluster and prints a health report. */

import { migrationText } from "../../../../apps/doctor/migration-printer.ts";
import { assessMigration, overallStatus } from "../../../../apps/doctor/migration-report.ts";
import { surveySetups } from "../../../../apps/doctor/migration-survey.ts";
import { reportJson, reportText } from "../../../../apps/doctor/printer.ts";
import { diagnose } from "../../../../apps/doctor/report.ts";
import { Surveyor } from "../../../../apps/doctor/surveyor.ts";
import { withClosing } from "../../../../base/io/closing.ts";
import { absoluteArchiveUrl, parseArchiveUrl } from "../../../../etcd/member/config/archive-url.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { refusedFlags } from "../../../flags/refused-flags.ts";
import { writeOut } from "../../../print/output.ts";
import { clientOptions } from "../../connection/flag-client.ts";
import { pastedEtcdctl } from "../../connection/pasted-etcdctl.ts";
import { badArgs } from "../../connection/session.ts";
import { loadEncryptionKeys } from "../inspect/encryption-keys.ts";
import { surveyBackup } from "./archive-age.ts";

const EXIT_CODES = { warning: ExitCode.ServerError, critical: ExitCode.ClusterNotHealthy };

export async function runDoctor(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length > 0) throw badArgs("doctor takes no arguments: name the members with --endpoints");
  const format = process.env.ETCDCTL_WRITE_OUT || flags.text("write-out");
  // Reject an unsupported format here, before the --write-out check that all commands share. That check fails with the
  // exit code that doctor uses for "warnings only", so a script would misread the error.
  if (!["simple", "table", "json"].includes(format))
    throw badArgs("doctor supports --write-out simple, table and json");
  const backupUrl = absoluteArchiveUrl(flags.text("backup-url"));
  const parsed = backupUrl === "" ? undefined : parseArchiveUrl(backupUrl);
  if (parsed?.ok === false) throw badArgs(`invalid --backup-url: ${parsed.reason}`);
  await loadEncryptionKeys(flags);
  const surveyor = new Surveyor(await clientOptions(invocation));
  const { survey, setups } = await withClosing(surveyor, async () => {
    const survey = await surveyor.survey({ skipHashes: flags.bool("skip-hashes") });
    return { survey, setups: flags.bool("migration") ? await surveySetups(survey, surveyor, refusedFlags) : undefined };
  });
  const archive = parsed && {
    ...(await surveyBackup(backupUrl, survey.clusterId, flags.durationMs("command-timeout"))),
    ageMsMax: flags.durationMs("backup-max-age"),
  };
  const etcdctl = pastedEtcdctl(invocation);
  const report = diagnose({ ...survey, archive }, etcdctl);
  const migration = setups && assessMigration({ survey, setups, report }, etcdctl);
  const whole = { ...report, migration };
  writeOut(format === "json" ? reportJson(whole) : reportText(report) + (migration ? migrationText(migration) : ""));
  const status = migration ? overallStatus(report, migration) : report.status;
  if (status !== "healthy") throw new CommandExit(EXIT_CODES[status], undefined);
}
