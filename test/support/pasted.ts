/** Runs a printed command in a shell in which `etcdctl` and `etcdutl` are the built programs. */
import { execFile } from "node:child_process";
import { shellCommand } from "../../src/base/text/shell-quote.ts";
import { repository } from "./repository.ts";

const PROGRAMS = ["etcdctl", "etcdutl"]
  .map((name) => `${name}() { ${shellCommand([process.execPath, `${repository}/dist/cli/${name}.js`])} "$@"; }\n`)
  .join("");

export function pasted(command: string | readonly string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const line = typeof command === "string" ? command : shellCommand(command);
  return new Promise((resolve) => {
    execFile("bash", ["-c", PROGRAMS + line], (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), stdout, stderr }),
    );
  });
}
