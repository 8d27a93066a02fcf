/** Measures the latency of a steady writer while another operation runs. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { type Server, work } from "./measured-server.ts";

interface SteadyLoad {
  readonly putsPerSecond: number;
  readonly valueBytes: number;
}

/** Latencies in milliseconds, sorted, and how many puts of them failed. */
interface Written {
  readonly latencies: number[];
  readonly failures: number;
  /** The longest sync of the writer's own file. */
  readonly syncMs: number;
}

/**
 * Puts at a steady rate from a process of its own until `until` settles; latencies in milliseconds. Puts are started on
 * time, whether earlier ones came back or not. A process of its own, because what this one receives in a phase would
 * hold up a writer on the same loop.
 */
export async function writeDuring(server: Server, load: SteadyLoad, until: () => Promise<unknown>): Promise<Written> {
  const writer = fork(
    new URL("./steady-writer.ts", import.meta.url),
    [String(server.port), String(load.putsPerSecond), String(load.valueBytes), join(work, "synced")],
    {
      execArgv: ["--import", "tsx"],
    },
  );
  await once(writer, "message");
  const result = once(writer, "message") as Promise<[Written]>;
  await until();
  writer.send("stop");
  const [written] = await result;
  writer.kill();
  return written;
}
