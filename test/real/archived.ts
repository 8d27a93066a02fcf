/** `etcdutl backup` for tests with real programs. */
import assert from "node:assert/strict";
import type { Catalog } from "../../src/recovery/backup/archive/catalog.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { eventually } from "./reference.ts";

/** The output of a command that must succeed. */
export async function backup(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdutl("backup", ...args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** Waits until the archive can restore `revision` or a later one. */
export function archived(url: string, revision: number): Promise<Catalog> {
  const attempt = async (): Promise<Catalog | undefined> => {
    const catalog = JSON.parse(await backup("list", url, "-w=json")) as Catalog;
    return catalog.histories.some(({ periods }) => periods.some(({ to }) => to.revision >= revision))
      ? catalog
      : undefined;
  };
  return eventually(`revision ${revision} is archived`, attempt, 90_000);
}
