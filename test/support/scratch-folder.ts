/** Temporary folders that the test runner removes. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext } from "node:test";

/** Creates a temporary folder. It is removed after the test `t` or, without `t`, after all tests of the file. */
export function scratchFolder(t?: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-test-"));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  if (t === undefined) after(remove);
  else t.after(remove);
  return folder;
}
