/** The entry point of the single executable and of its backup worker (docs/internals/executable.md). */
import { basename } from "node:path";
import { isMainThread } from "node:worker_threads";
import { setEmbeddedFiles } from "../../base/io/package-files.ts";
import { EMBEDDED_FILES, runEmbedded } from "./embedded-files.ts";

setEmbeddedFiles(EMBEDDED_FILES);
const program = /etcdctl|etcdutl/.exec(basename(process.argv0))?.[0] ?? "etcd";
runEmbedded(isMainThread ? `dist/cli/${program}.js` : "dist/backup-worker.cjs");
