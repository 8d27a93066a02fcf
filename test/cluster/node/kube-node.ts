/** A confined machine with containerd and a kubelet, and the commands that a test runs in it. */
import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { must } from "../../real/deploy/sandbox.ts";
import type { RunResult } from "../../real/reference.ts";
import { repository } from "../../support/repository.ts";
import { until } from "../../support/until.ts";
import { unmetRequirement } from "./requirements.ts";

const TIMEOUT_MS = 600_000;

/** Shell text, or the blocks of a guide. */
export type Script = string | readonly string[];

export interface RunOptions {
  readonly input?: string;
  readonly timeoutMs?: number;
}

export class KubeNode {
  readonly folder: string;
  /** Settles when the node has been removed. Undefined if another process started it. */
  readonly stopped: Promise<void> | undefined;

  constructor(folder: string, stopped?: Promise<void>) {
    this.folder = folder;
    this.stopped = stopped;
  }

  /** Where the host sees a path under the node's /etc, /root, /tmp or /var. */
  hostPath(path: string): string {
    return join(this.folder, path);
  }

  /** kill() reaches only nsenter. The command should exit when its standard input closes. */
  spawn(command: readonly string[], { cwd = "/root" }: { cwd?: string } = {}): ChildProcessWithoutNullStreams {
    return spawn(join(this.folder, "enter"), ["env", `--chdir=${cwd}`, ...command]);
  }

  /** Runs a script up to its first failing command. After the timeout, the code is 124. */
  async run(script: Script, { input, timeoutMs = TIMEOUT_MS }: RunOptions = {}): Promise<RunResult> {
    const shell = ["bash", "--norc", "-eo", "pipefail", "-c", [script].flat().join("\n")];
    const child = this.spawn(["timeout", "--kill-after=5", String(timeoutMs / 1000), ...shell]);
    // A script may exit without reading its input.
    child.stdin.on("error", () => child.stdin.destroy()).end(input);
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
    return { code: child.exitCode ?? 128, stdout, stderr };
  }

  /** The output of a script that must succeed. */
  async sh(script: Script, options?: RunOptions): Promise<string> {
    return outputOf(script, await this.run(script, options));
  }

  /** Repeats a script until it succeeds, and returns its output. */
  async until(script: Script, timeoutMs: number = TIMEOUT_MS): Promise<string> {
    for (const endMs = performance.now() + timeoutMs; ; await delay(1000)) {
      const result = await this.run(script, { timeoutMs });
      if (result.code === 0 || performance.now() > endMs) return outputOf(script, result);
    }
  }

  /** Puts another node on this node's network. */
  connect(other: KubeNode): void {
    const [here, there] = [this, other].map(({ folder }) => readFileSync(join(folder, "pid"), "utf8"));
    const link = (pid: string, args: string): string =>
      must(["nsenter", "--net", "--target", pid, "ip", "link", ...args.split(" ")]);
    link(here!, `add to${there} up master eth0 type veth peer name uplink netns ${there}`);
    link(there!, "set uplink up master eth0");
  }

  requestStop(): void {
    if (existsSync(this.folder)) writeFileSync(join(this.folder, "stop"), "");
  }

  /** Removes the node, whichever process started it. */
  async destroy(): Promise<void> {
    this.requestStop();
    await (this.stopped ?? until(() => !existsSync(this.folder), "the node is removed", TIMEOUT_MS));
  }

  /** Removes the node if this process started it. Rejects if the host has changed. */
  async stop(): Promise<void> {
    if (this.stopped !== undefined) await this.destroy();
  }
}

function outputOf(script: Script, { code, stdout, stderr }: RunResult): string {
  if (code === 0) return stdout;
  throw new Error(`exit code ${code}: ${[script].flat().join("\n")}\n${stdout.slice(-6000)}${stderr.slice(-6000)}`);
}

/** Starts `node1` at 10.77.0.1, or another number up to 9. It has no images yet. It never outlives this process. */
export async function startNode(number: number = 1): Promise<KubeNode> {
  const reason = unmetRequirement();
  if (reason !== undefined) throw new Error(`this machine cannot run a node: ${reason}`);
  const keeper = spawn(process.execPath, ["test/cluster/node/keeper.ts", String(number)], {
    cwd: repository,
    detached: true,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const stopped = once(keeper, "exit").then(([code]) => {
    // Without --test, Node exits with 0 after a file's own `after` hook has failed.
    if (code !== 0) process.exitCode = 1;
    assert.equal(code, 0, `node${number} failed: see above`);
  });
  const folder = await Promise.race([once(keeper.stdout, "data"), stopped]);
  assert.ok(folder, `node${number} was stopped while it started`);
  return new KubeNode(String(folder[0]), stopped);
}
