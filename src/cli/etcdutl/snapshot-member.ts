/**
 * `etcdutl snapshot restore --member`: restores a member of the snapshot's cluster in place, and sets its old data
 * aside.
 */
import { join, relative, resolve } from "node:path";
import { isInMember } from "../../backup/restore/old-data.ts";
import { restoreInOneStep } from "../../backup/restore/one-step.ts";
import { oneStepLines } from "../../backup/restore/one-step-text.ts";
import { SNAPSHOT_REVISION_BUMP } from "../../backup/restore/snapshot-start.ts";
import { changing } from "../../base/text/printed-command.ts";
import { terminalLines, terminalText } from "../../base/text/terminal-text.ts";
import { lossSentences, saveLossReport } from "../../offline/salvage/loss-report.ts";
import { salvageSnapshot, withSalvageHint } from "../../offline/salvage/salvaged-snapshot.ts";
import { withSnapshotSource } from "../../offline/snapshot/snapshot-restore.ts";
import { type CommandContext, requireFile } from "../../offline/tool-environment.ts";
import { entryCheck } from "../../server/member/entry-check.ts";
import type { Invocation } from "../cobra/command.ts";
import { oneStepOptions } from "./one-step-options.ts";
import { wantsSalvage } from "./salvage-flags.ts";

export async function restoreSnapshotMember(
  { environment, stdout, stderr }: CommandContext,
  invocation: Invocation,
  isStream: boolean,
): Promise<void> {
  const { args, flags } = invocation;
  const path = args[0]!;
  const options = oneStepOptions(invocation, SNAPSHOT_REVISION_BUMP);
  const skipHashCheck = flags.bool("skip-hash-check");
  await requireFile(environment.fileSystem, path);
  environment.ensureHeapForKeys?.(path);
  const salvage = async (target: string): Promise<void> => {
    const { report } = await salvageSnapshot(environment, { path, entryCheck }, target);
    for (const sentence of lossSentences(report)) stderr(`Warning: ${terminalText(sentence)}\n`);
    await saveLossReport(flags.text("salvage-report"), report);
  };
  const checkEntry = skipHashCheck ? entryCheck(path) : undefined;
  const restored = wantsSalvage(flags)
    ? await restoreInOneStep(environment, options, { fill: salvage })
    : await restoreInOneStep(environment, options, {
        fill: (target) =>
          withSnapshotSource(environment.fileSystem, { snapshotPath: path, skipHashCheck }, (fill) => fill(target)),
        checkEntry,
      }).catch((error: unknown) => Promise.reject(withSalvageHint(error)));
  const { aside, revision } = restored;
  const file = resolve(
    aside && isInMember(options, path) ? join(aside.dataDir, relative(options.dataDir, path)) : path,
  );
  const kept = ["skip-hash-check", "salvage"].filter((name) => flags.bool(name)).map((name) => `--${name}`);
  const lines = oneStepLines(restored, options, {
    state: `revision ${revision} of ${isStream ? "stdin" : path}`,
    leftBehind: ["All writes after the snapshot was saved. The snapshot cannot tell whether there were any."],
    file: isStream ? "the snapshot" : file,
    command: (member) => changing`etcdutl snapshot restore ${isStream ? "-" : file} ${member} ${kept}`,
  });
  stdout(`${terminalLines(lines.join("\n"))}\n`);
}
