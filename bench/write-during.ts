/** Measures the latency of a steady writer while another operation runs. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { type Server, work } from "./measured-server.ts";

interface SteadyLoad {
  readonly putsPerSecond: number;
  readonly valueBytes: number;
}

/** The sorted put latencies in milliseconds, and the number of failed puts. */
interface Written {
  readonly latencies: number[];
  readonly failures: number;
  /** The longest sync of the writer's own file. */
  readonly syncMs: number;
}

/**
 * Puts at a steady rate until `until` settles, and returns the latencies in milliseconds. Puts start on schedule, even
 * if earlier ones have not returned. The writer is a separate process, because the responses that this process receives
 * during a phase would delay a writer on the same event loop.
 */
export async function writeDuring(server: Server, load: SteadyLoad, until: () => Promise<unknown>): Promise<Written> {
  const writer = fork(
    new URL("./steady-writer.ts", import.meta.url),
    [String(server.port), String(load.putsPerSecond), String(load.valueBytes), join(work, "synced")],
    {},
  );
  await once(writer, "message");
  const result = once(writer, "message") as Promise<[Written]>;
  await until();
  writer.send("stop");
  const [written] = await result;
  writer.kill();
  return written;
}
