/**
 * A reader's shell: an empty directory, with the built programs on the PATH. It has its own network, mount and process
 * namespaces, so the manual's fixed ports are free, no traffic leaves, and background servers exit with the script.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { shellCommand } from "../../../src/base/text/shell-quote.ts";
import { codeBlocks, inlineCommands } from "../../support/manual.ts";
import { absent, repository, temporaryFolder } from "../reference.ts";

const NAMESPACES = ["--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

export const skip: false | string =
  absent("age", "ip", "curl", "jq", "openssl", "promtool") ||
  (spawnSync("unshare", [...NAMESPACES, "true"]).status !== 0 && "unshare(1) cannot create namespaces");

/** The shell blocks of a guide, or of one of its sections. */
export function guide(name: string, heading?: string): string[] {
  return codeBlocks(`docs/guide/${name}.md`, { language: "sh", heading });
}

/** Returns the command, and fails unless a sentence or table of the guide prints it. */
export function inline(name: string, command: string): string {
  assert.ok(inlineCommands(`docs/guide/${name}.md`).includes(command), `${name}.md does not print ${command}`);
  return command;
}

/** Starts a server command in the background, as `$!`, and waits until it is ready. */
export function serve(block: string, endpoint: string = "127.0.0.1:2379"): string {
  return `(exec ${block}\n) >> servers.log 2>&1 &\nuntil curl -fs ${endpoint}/readyz > /dev/null; do kill -0 $!; sleep 0.2; done`;
}

/** Runs the blocks in one shell and returns its output. The first command that fails is an error. */
export function runShell(...blocks: (string | string[])[]): string {
  const { path, remove } = temporaryFolder("manual");
  try {
    install(path);
    const script = ["exec 2>&1", `trap 'echo "failed: $BASH_COMMAND"' ERR`, "ip link set lo up", ...blocks.flat()];
    const { status, stdout } = spawnSync(
      "unshare",
      [...NAMESPACES, "bash", "-eo", "pipefail", "-c", script.join("\n")],
      {
        cwd: path,
        env: { PATH: `${path}/bin:${process.env["PATH"]}`, HOME: path, TMPDIR: path, REPOSITORY: repository },
        stdio: ["ignore", "pipe", "inherit"],
        encoding: "utf8",
        timeout: 480_000,
        killSignal: "SIGKILL",
      },
    );
    assert.equal(status, 0, stdout.slice(-4000));
    return stdout;
  } finally {
    remove();
  }
}

function install(folder: string): void {
  mkdirSync(join(folder, "bin"));
  for (const name of ["etcd", "etcdctl", "etcdutl"]) {
    const command = shellCommand([process.execPath, join(repository, `dist/cli/${name}.js`)]);
    writeFileSync(join(folder, "bin", name), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  }
}
