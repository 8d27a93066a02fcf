/** `etcdctl console` or `etcd dev` as a child process, and calls to a console. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { Refusal } from "../../src/apps/console/problem.ts";
import type { CallName, Line, ParamsOf, ResultOf } from "../../src/apps/console/protocol.ts";
import { until } from "./until.ts";

export interface ConsoleProcess {
  readonly url: string;
  /** The value of a line `Label: value` of its output. */
  printed(label: string): string;
  /** Resolves to the exit code. */
  stop(signal?: NodeJS.Signals): Promise<number | null>;
}

export async function spawnConsole(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<ConsoleProcess> {
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env } });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const printed = (label: string): string => new RegExp(`${label}: +(\\S+)`).exec(output)![1]!;
  const stop = async (signal: NodeJS.Signals = "SIGINT"): Promise<number | null> => {
    child.kill(signal);
    return (await closed)[0];
  };
  try {
    await until(() => output.includes("Ctrl-C") || child.exitCode !== null, "the console starts", 150_000);
    return { url: printed("Console"), printed, stop };
  } catch {
    throw new Error(`no console; exit code ${await stop()}:\n${output}`);
  }
}

export function authorization(url: string): Record<string, string> {
  return { authorization: `Bearer ${url.split("#token=")[1]}` };
}

/** Rejects with the problem's kind and message. */
export async function callConsole<Name extends CallName>(
  url: string,
  name: Name,
  params: ParamsOf<Name>,
): Promise<ResultOf<Name>> {
  const response = await fetch(new URL(`/api/${name}`, url), {
    method: "POST",
    headers: authorization(url),
    body: JSON.stringify(params),
  });
  const last = JSON.parse((await response.text()).trimEnd().split("\n").at(-1)!) as Exclude<
    Line<Name>,
    { event: unknown }
  >;
  if ("problem" in last) throw new Refusal(last.problem.kind, last.problem.message);
  return last.result;
}
