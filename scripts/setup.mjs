// Installs the pinned dependencies if the installed ones differ from package-lock.json. A second call costs nothing.
import "./node-version.mjs";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const lock = join(root, "package-lock.json");
const installed = join(root, "node_modules", ".package-lock.json");
// The compiler is absent if only the runtime dependencies were installed.
const hasTools = existsSync(join(root, "node_modules", "typescript"));

/**
 * Compares versions, because a checkout changes the lock file's time. Optional packages may be for another platform.
 */
function isOutdated() {
  if (statSync(installed).mtimeMs >= statSync(lock).mtimeMs) return false;
  const [wanted = {}, present = {}] = [lock, installed].map((file) => JSON.parse(readFileSync(file, "utf8")).packages);
  const differs = (path) => ["version", "integrity"].some((field) => wanted[path]?.[field] !== present[path]?.[field]);
  const required = Object.keys(wanted).filter((path) => path !== "" && !wanted[path].optional);
  return [...required, ...Object.keys(present)].some(differs);
}

if (!hasTools || !existsSync(installed) || isOutdated()) {
  // Avoids `npm ci`, which first removes everything that is installed. The build tools are dev dependencies, which npm
  // omits if NODE_ENV is "production", and the binaries of some are optional dependencies.
  const includes = ["--include=dev", "--include=optional"];
  // `npm install -g .` and `npm pack --dry-run` pass their settings on through the environment.
  const here = ["--global=false", "--location=project", "--dry-run=false", `--prefix=${root}`];
  const ran = spawnSync(
    "npm",
    ["install", "--no-save", "--no-audit", "--no-fund", "--loglevel=error", ...includes, ...here],
    {
      cwd: root,
      stdio: ["ignore", 2, 2],
    },
  );
  if (ran.status !== 0) process.exit(ran.status ?? 1);
}
