/** Waits for a member's continuous backup. */
import { setTimeout as delay } from "node:timers/promises";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../src/recovery/backup/open-archive.ts";

/** Resolves when the archive can restore this revision. */
export async function untilArchived(url: string, revision: number): Promise<void> {
  const archive = await openArchive(url, { mayBeMissing: true });
  try {
    for (let attempt = 0; attempt < 1200; attempt++) {
      const { histories } = await listArchive(archive);
      if (histories.some(({ periods }) => periods.some(({ to }) => to.revision >= revision))) return;
      await delay(100);
    }
    throw new Error(`revision ${revision} was not archived`);
  } finally {
    archive.close();
  }
}
