/** `etcdctl console`: serves the web console for a cluster, a snapshot, a data directory or a backup. */
import { resolve } from "node:path";
import type { BackendOptions } from "../../../../apps/console/backend.ts";
import { startConsole } from "../../../../apps/console/start-console.ts";
import type { Survey } from "../../../../apps/doctor/survey.ts";
import { ALL_KEYS } from "../../../../apps/inspect/source/key-span.ts";
import { pinnedSource } from "../../../../apps/inspect/source/pinned-source.ts";
import { SILENT_LOGGER } from "../../../../base/io/logger.ts";
import { absoluteArchiveUrl, isArchiveUrl } from "../../../../etcd/member/config/archive-url.ts";
import { openArchive } from "../../../../recovery/backup/open-archive.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { consoleSettings, interruption } from "../../../console-flags.ts";
import { processContext } from "../../../etcdutl/process-context.ts";
import { clientOptions } from "../../connection/flag-client.ts";
import { pastedEtcdctl } from "../../connection/pasted-etcdctl.ts";
import { badArgs } from "../../connection/session.ts";
import { surveyBackup } from "../doctor/archive-age.ts";
import { revisionFlag } from "../inspect/inspect-arguments.ts";
import { Inspection } from "../inspect/inspection.ts";

/** The same value as the default of `etcdctl doctor --backup-max-age`. */
const BACKUP_AGE_MS_MAX = 2 * 3_600_000;

export async function runConsole(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length > 0) throw badArgs("console takes no arguments: use --endpoints for a cluster, or --from for a file");
  const settings = consoleSettings(flags);
  if (settings.allowWrites && flags.changed("from"))
    throw badArgs("--from is read-only: to undelete from a backup into the cluster, use --backup-url instead");
  if (settings.allowWrites && (flags.changed("at") || revisionFlag(flags) !== undefined))
    throw badArgs("an earlier state is read-only: leave out --allow-writes, or choose the moment in the console");
  await Inspection.run(invocation, async (inspection) => {
    const { url } = await startConsole({
      ...settings,
      environment: { ...processContext().environment, logger: SILENT_LOGGER },
      backup: await backupOf(invocation),
      target: await targetOf(invocation, inspection),
    });
    const interrupted = interruption();
    inspection.print(
      `Console: ${url}\n${settings.allowWrites ? "Writes are allowed" : "It is read-only"}. Press Ctrl-C to stop.\n`,
    );
    await interrupted;
    // Exit at once: closing the data sources would wait for a backup replay in progress. Temporary files are removed on
    // exit.
    process.exit(0);
  });
}

async function targetOf(invocation: Invocation, inspection: Inspection): Promise<BackendOptions["target"]> {
  const { flags } = invocation;
  const revision = revisionFlag(flags);
  if (!flags.changed("from") && !flags.changed("at") && revision === undefined)
    return {
      cluster: await clientOptions(invocation),
      etcdctl: pastedEtcdctl(invocation),
      surveyArchive: (survey) => surveyArchive(invocation, survey),
    };
  const opened = await inspection.source({ revision, usesBackup: true });
  const name = flags.text("from") || "the cluster";
  // Read once, so that a future or compacted revision fails at startup rather than in the browser.
  if (revision !== undefined) await opened.count((await opened.view(ALL_KEYS)).spans[0]!, { revision });
  const source = revision === undefined ? opened : pinnedSource(opened, revision);
  const moment = revision === undefined ? flags.text("at") : `revision ${revision}`;
  // The console shows a cluster's past as it shows a snapshot, without the live views.
  return {
    source: source.kind === "cluster" ? { ...source, kind: "snapshot" } : source,
    label: moment === "" ? name : `${name} at ${moment}`,
  };
}

async function surveyArchive({ flags }: Invocation, { clusterId }: Survey): Promise<Survey["archive"]> {
  const url = absoluteArchiveUrl(flags.text("backup-url"));
  if (url === "") return undefined;
  const archive = await surveyBackup(url, clusterId, flags.durationMs("command-timeout"));
  return { ...archive, ageMsMax: BACKUP_AGE_MS_MAX };
}

async function backupOf({ flags }: Invocation): Promise<BackendOptions["backup"]> {
  const url = flags.text("backup-url") || (isArchiveUrl(flags.text("from")) ? flags.text("from") : "");
  if (url === "") return undefined;
  const backup = { url: absoluteArchiveUrl(url), identityFiles: flags.list("identity").map((path) => resolve(path)) };
  // Open the archive once, so that a bad URL or key file fails at startup rather than in the browser.
  (await openArchive(url, backup)).close();
  return backup;
}
