// Runs long simulations (test/sim/run.ts). The sources are bundled into one file, which starts at once.
//   npm run sim -- --seed N --hours H --members 3
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { root } from "./repository.mjs";

const outfile = join(root, "build-sim", `run-${process.pid}.mjs`);
buildSync({
  absWorkingDir: root,
  entryPoints: ["test/sim/run.ts"],
  outfile,
  bundle: true,
  format: "esm",
  platform: "node",
  packages: "external",
  sourcemap: "inline",
  logLevel: "warning",
});
const args = ["--enable-source-maps", outfile, ...process.argv.slice(2)];
const ran = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" });
rmSync(outfile);
process.exitCode = ran.status ?? 1;
