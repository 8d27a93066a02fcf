/**
 * Programs that run as node:cluster workers, as under pm2. Node shares one socket among all workers that listen on the
 * same address, unless they request an exclusive one.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";

const library = join(repository, "dist/server/index.js");

test("members in two cluster workers each get their own port", {
  skip: !existsSync(library) && "dist/ is not built",
}, (t) => {
  const folder = scratchFolder(t);
  const script = `
    import cluster from "node:cluster";
    import { once } from "node:events";
    import { startEtcd } from ${JSON.stringify(library)};
    if (cluster.isPrimary) {
      const started = async (PORT) => (await once(cluster.fork({ PORT, TMPDIR: ${JSON.stringify(folder)} }), "message"))[0];
      const first = await started(0);
      console.log(JSON.stringify([first === (await started(0)), await started(first)]));
      for (const worker of Object.values(cluster.workers)) worker.process.kill("SIGKILL");
    } else process.send(await startEtcd({ port: Number(process.env.PORT) }).then(({ port }) => port, String));`;
  writeFileSync(join(folder, "main.mjs"), script);
  const { stdout, stderr } = spawnSync(process.execPath, [join(folder, "main.mjs")], { encoding: "utf8" });
  assert.match(stdout, /^\[false,".*address already in use"\]$/m, stderr + stdout);
});
