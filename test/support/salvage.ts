/** Reads damaged sources, and damages database files, for the tests of salvage. */
import { readFileSync, writeFileSync } from "node:fs";
import { ALL_KEYS } from "../../src/apps/inspect/source/key-span.ts";
import { openSource } from "../../src/apps/inspect/source/open-source.ts";
import { withClosing } from "../../src/base/io/closing.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { entryCheck } from "../../src/etcd/member/entry-check.ts";

export const PAGE = 4096;

export interface Contents {
  readonly keys: Map<string, { value: string; revision: number }>;
  readonly warnings: string;
  readonly isAuthEnabled: boolean;
}

/** If `reportPath` is given, reads the source as `--salvage` does. */
export async function contentsOf(location: string, reportPath?: string): Promise<Contents> {
  const environment = { ...processContext().environment, logger: SILENT_LOGGER };
  const salvage = reportPath === undefined ? undefined : { entryCheck, reportPath };
  const source = await openSource(environment, location, { salvage });
  return await withClosing(source, async () => {
    const keys: Contents["keys"] = new Map();
    for await (const { key, value, modRevision } of source.entries(ALL_KEYS))
      keys.set(Buffer.from(key).toString(), { value: Buffer.from(value).toString(), revision: modRevision });
    return { keys, warnings: source.warnings.join("\n"), isAuthEnabled: (await source.access()).isEnabled };
  });
}

export function editFile(path: string, edit: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(path);
  edit(bytes);
  writeFileSync(path, bytes);
}

/** Overwrites every page that holds the text, including free pages. */
export function spoilPages(path: string, text: string): void {
  editFile(path, (bytes) => {
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text))
      bytes.fill("z", at - (at % PAGE), at - (at % PAGE) + PAGE);
  });
}

/** Zeroes every branch page. */
export function spoilBranches(path: string): void {
  editFile(path, (bytes) => {
    for (let at = 2 * PAGE; at + PAGE <= bytes.length; at += PAGE)
      if (bytes.readUInt32LE(at) === at / PAGE && bytes.readUInt16LE(at + 8) === 1) bytes.fill(0, at, at + PAGE);
  });
}
