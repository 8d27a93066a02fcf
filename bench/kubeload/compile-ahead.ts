/** The image and the executable come with code that their Node has compiled (ADR 0041), so measured programs do too. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { repository } from "../../test/support/repository.ts";

export function compileAhead(node: string, bundle: `cli/${string}`): void {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-"));
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")));
  try {
    execFileSync(node, ["scripts/compile-ahead.ts", bundle, folder], {
      cwd: repository,
      env,
      stdio: "pipe",
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
