// npm's `prepare` step: builds the programs for `npm pack` and for an install from a git URL or a directory.
import { existsSync, realpathSync } from "node:fs";
import { root, runOrExit } from "./repository.mjs";

const { env } = process;
const isGlobal = env.npm_config_global === "true" || env.npm_config_location === "global";
const isOwnProject = realpathSync(env.npm_config_local_prefix ?? root) === realpathSync(root);
// Set in the nested `npm install` with which npm prepares its temporary clone of a git URL.
const gitUrl = env._PACOTE_NO_PREPARE_?.split("\n").at(-1);

// That nested install inherits --global. It links the temporary clone into the prefix, and npm then deletes the clone.
if (isGlobal && gitUrl !== undefined && env.npm_config_install_links !== "true") {
  const quoted = `'${gitUrl.replaceAll("'", "'\\''")}'`;
  console.error(`npm cannot build a package from a git URL during a global install, and may have removed
an earlier installation. Run this instead:

  npm install -g "$(npm pack --silent ${quoted})"
`);
  process.exit(1);
}

// In a clone, `npm install` only installs the dependencies, and `npx etcdctl` uses the existing build.
const withoutBuild = existsSync(`${root}/dist/cli`) ? ["install", "ci", "exec"] : ["install", "ci"];
const needsBuild = isGlobal || !isOwnProject || !withoutBuild.includes(env.npm_command);
// Some releases of npm run this script in spite of --ignore-scripts.
if (needsBuild && env.npm_config_ignore_scripts !== "true") {
  runOrExit(process.execPath, ["scripts/setup.mjs"]);
  runOrExit(process.execPath, ["scripts/build.mjs"]);
}
