// Builds the documentation of the public API with TypeDoc into build-docs/; any warning fails. TypeDoc reads sources
// with TypeScript's JavaScript API, which TypeScript 7 does not have: both it and an older TypeScript are kept in a
// cache folder of their own, away from the compiler that builds the package.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { root, runOrExit } from "./repository.mjs";

const PACKAGES = ["typedoc@0.28.20", "typescript@6.0.3"];
const home = join(
  process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"),
  "etcd-ts-docs",
  PACKAGES.join("+").replaceAll("@", "-"),
);
const program = join(home, "node_modules/typedoc/bin/typedoc");
if (!existsSync(program)) {
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, "package.json"), JSON.stringify({ private: true }));
  runOrExit("npm", ["install", "--no-audit", "--no-fund", "--save-exact", ...PACKAGES], home);
}
// `npm run types` checks the types, in a fraction of the time.
const typedoc = [program, "--options", join(root, "typedoc.json"), "--skipErrorChecking"];
// Every declaration of the client and the embedded server must have a doc comment.
const strict = ["Class", "Function", "Interface"].flatMap((kind) => ["--requiredToBeDocumented", kind]);
const codec = ["--intentionallyNotExported", "src/base/proto/message-codec.ts:MessageCodec"];
const entries = ["client", "start"].flatMap((name) => ["--entryPoints", `src/${name}/index.ts`]);
runOrExit(process.execPath, [...typedoc, ...strict, ...entries, ...codec, "--emit", "none"]);
runOrExit(process.execPath, [...typedoc, ...process.argv.slice(2)]);
