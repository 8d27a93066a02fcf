/** `etcdctl export`: prints the keys and values of one revision as JSON Lines or YAML. */
import { exportKeys } from "../../../../apps/inspect/transfer/export.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { keepOutputPrivate } from "../../../print/output.ts";
import { checkBackupFlag, outputFormat, revisionFlag, soleArgument } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";

export async function runExport(invocation: Invocation): Promise<void> {
  const prefix = soleArgument(invocation, "prefix");
  const format = outputFormat(invocation) === "yaml" ? "yaml" : "json";
  checkBackupFlag(invocation.flags);
  const revision = revisionFlag(invocation.flags);
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision, usesBackup: true });
    const exported = await exportKeys(source, { prefix, format, revision, onProgress: inspection.onProgress });
    keepOutputPrivate();
    for await (const chunk of exported.chunks) inspection.print(chunk);
    inspection.warnIfPartial(exported);
    if (exported.count() === 0) inspection.warn(`no key has this prefix at revision ${exported.revision}`);
  });
}
