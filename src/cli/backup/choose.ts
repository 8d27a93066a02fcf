/** `etcdutl backup choose`: records in the archive which backup history holds the newest state. */

import { NodeRandom } from "../../base/io/node/random.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { listArchive } from "../../recovery/backup/archive/catalog.ts";
import { choiceNote } from "../../recovery/backup/lineage/new-notes.ts";
import { newNoteName } from "../../recovery/backup/lineage/note.ts";
import { pointText } from "../../recovery/backup/moment.ts";
import { HistoryChoiceError } from "../../recovery/backup/restore/history-choice.ts";
import { headsOf, planRestore, selectHistories } from "../../recovery/backup/restore/restore-plan.ts";
import { StoreWriter } from "../../recovery/backup/writer/archive-writer.ts";
import type { Invocation } from "../cobra/command.ts";
import { historyOf, withArchive } from "./archive-flags.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { withHistoryCommands } from "./history-commands.ts";

export async function choose({ environment, stdout }: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const url = args[0]!;
  const format = resultFormat(flags);
  const name = historyOf(flags);
  await withHistoryCommands(invocation, { url }, () =>
    withArchive(url, flags, async (archive) => {
      const catalog = await withProgress(environment.clock, (show) => listArchive(archive, show));
      if (name === undefined) {
        const heads = headsOf(catalog);
        const candidates = heads.length > 1 ? heads : selectHistories(catalog, undefined);
        throw new HistoryChoiceError("nothing was chosen yet", catalog, candidates);
      }
      // Plan a restore as a check: planning fails if the end of this backup history cannot be restored. Such a history
      // must not be chosen over the others.
      const { history, point } = await planRestore(archive, { history: name }, catalog);
      const note = choiceNote(catalog.lineage, history.id);
      await new StoreWriter(archive.store).putNote(history.id, newNoteName(note, new NodeRandom()), note);
      const setAside = catalog.lineage.heads.filter((id) => id !== history.id);
      const lines = [
        `The newest state is now in history ${history.id}, which ends at ${pointText(point)}.`,
        ...setAside.map((id) => `Set aside, not deleted: ${id}`),
        ...(setAside.length > 0 ? ["Keep its cluster stopped: if it changes a key, restores ask again."] : []),
      ];
      stdout(format({ history: history.id, ...point, setAside }, lines));
    }),
  );
}
