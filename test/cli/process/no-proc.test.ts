/** A member in a file system without /proc, as in a bare chroot: Node cannot tell there how much memory it has. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";

const library = join(repository, "dist/server/index.js");
const hidden = ["-m", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"];
const canHide = spawnSync("unshare", [...hidden, "true"]).status === 0;
const skip = !existsSync(library) ? "dist/ is not built" : !canHide && "unshare(1) cannot make a space of mounts";

test("a member starts without /proc, and its metrics report 0 for unknown values", { skip }, () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-ts-no-proc-"));
  const script = `
    const { startEtcd } = await import(${JSON.stringify(library)});
    const etcd = await startEtcd({ dataDir: ${JSON.stringify(dataDir)} });
    const metrics = await (await fetch(etcd.clientUrl + "/metrics")).text();
    console.log(/^process_resident_memory_bytes .*$/m.exec(metrics)[0]);
    await etcd.close();`;
  const run = spawnSync("unshare", [...hidden, process.execPath, "--input-type=module", "-e", script], {
    encoding: "utf8",
  });
  rmSync(dataDir, { recursive: true, force: true });
  assert.deepEqual([run.stdout, run.stderr], ["process_resident_memory_bytes 0\n", ""]);
});

test("without /proc, a member starts after a crash even if its process ID was reused", {
  skip,
}, (t) => {
  const dataDir = scratchFolder(t);
  const script = `
    const { startEtcd } = await import(${JSON.stringify(library)});
    const start = () => startEtcd({ dataDir: ${JSON.stringify(dataDir)} }).then(() => "serves", () => "refused");
    console.log(process.pid, await start(), await start());
    process.exit();`;
  for (const life of ["first", "second"]) {
    const run = spawnSync("unshare", ["-pf", ...hidden, process.execPath, "--input-type=module", "-e", script], {
      encoding: "utf8",
    });
    assert.equal(run.stdout, "1 serves refused\n", `${life} life: ${run.stdout}${run.stderr}`);
  }
});
