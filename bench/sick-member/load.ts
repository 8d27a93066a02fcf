/** Runs the load generator (main.go) in the clients' namespace of a cluster. */
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { ProcessMember } from "../../test/real/process-cluster.ts";
import { REFERENCE_FOLDER } from "../../test/real/programs.ts";
import type { SickCluster } from "../../test/real/sick-cluster.ts";
import type { Traffic } from "./outcome.ts";

export interface Load {
  readonly pinned: readonly ProcessMember[];
  /** Of each kind of client, per second. */
  readonly rate: number;
  readonly seconds: number;
}

/** Resolves when the schedule begins, to a function that waits for the last call. */
export async function startLoad(
  cluster: SickCluster,
  { pinned, rate, seconds }: Load,
): Promise<() => Promise<Traffic>> {
  const child = cluster.spawnClient([
    join(REFERENCE_FOLDER, "sickload"),
    `-pinned=${pinned.map(({ url }) => url).join()}`,
    `-spread=${cluster.processes.endpoints.join()}`,
    `-rate=${rate}`,
    `-duration=${seconds}s`,
  ]);
  const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done) throw new Error("the load generator exited early");
    return line.value;
  };
  await nextLine();
  return async () => JSON.parse(await nextLine()) as Traffic;
}
