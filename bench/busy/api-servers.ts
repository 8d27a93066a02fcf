/** kubeload on a running cluster (kubeload/running_cluster.go), and the figures of its calls. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { REFERENCE_FOLDER } from "../../test/real/programs.ts";
import { quantile } from "../figures.ts";

interface Call {
  readonly kind: "start" | "update" | "get" | "watch";
  readonly atMs: number;
  readonly tookMs: number;
  readonly error?: string;
}

export interface Load {
  readonly podBytes: number;
  readonly rate: number;
  readonly apiServers: number;
}

export interface Traffic {
  readonly updatesPerSecond: number;
  /** The latency of updates. A failed update counts with the time until it failed. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  /** The number of failed updates, consistent gets and watches. */
  readonly failed: number;
}

export class ApiServers {
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown[]>;
  readonly #calls: Call[];

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#closed = once(child, "close");
    this.#calls = [];
  }

  /** Resolves when the updates begin. */
  static async start(endpoints: readonly string[], { podBytes, rate, apiServers }: Load): Promise<ApiServers> {
    const flags = [`-endpoints=${endpoints.join()}`, `-pod-bytes=${podBytes}`, `-rate=${rate}`];
    const child = spawn(join(REFERENCE_FOLDER, "kubeload"), [...flags, `-members=${apiServers}`], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    const servers = new ApiServers(child);
    const lines = createInterface(child.stdout).on("line", (line) => servers.#calls.push(JSON.parse(line) as Call));
    await Promise.race([once(lines, "line"), servers.#closed]);
    if (child.exitCode !== null) throw new Error(`kubeload exited with code ${child.exitCode}`);
    return servers;
  }

  /** Waits for the open calls, and until the watches have received every event. */
  async stop(): Promise<void> {
    this.#child.stdin!.end();
    const [code] = await this.#closed;
    if (code !== 0) throw new Error(`kubeload exited with code ${String(code)}`);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** The figures of the calls that began in this period of Date.now(). Complete only after {@link stop}. */
  traffic({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }): Traffic {
    const calls = this.#calls.filter(({ atMs }) => atMs >= fromMs && atMs < toMs);
    const updates = calls.filter(({ kind }) => kind === "update");
    const latencies = updates.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
    return {
      updatesPerSecond: (updates.filter(({ error }) => error === undefined).length * 1000) / (toMs - fromMs),
      p50Ms: quantile(latencies, 0.5),
      p99Ms: quantile(latencies, 0.99),
      longestMs: quantile(latencies, 1),
      failed: calls.filter(({ error }) => error !== undefined).length,
    };
  }

  /** A line for each distinct error, with its count. */
  failures(): string[] {
    const counts = new Map<string, number>();
    for (const { kind, error } of this.#calls) {
      const text = `${kind}: ${error?.replaceAll(/:\d{4,5}\b/g, ":PORT").replace(/\/registry\/\w+\//, "a resource")}`;
      if (error !== undefined) counts.set(text, (counts.get(text) ?? 0) + 1);
    }
    return [...counts].map(([text, count]) => `${count} × ${text}`);
  }
}
