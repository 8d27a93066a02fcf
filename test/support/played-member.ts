/** A member with prepared responses, and the built `etcdctl` to run against it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import type { Init, MethodInfo } from "../../src/base/proto/message-codec.ts";
import type { GrpcMethod } from "../../src/wire/grpc/server-call.ts";
import { echoTransport } from "./echo-transport.ts";
import { repository } from "./repository.ts";

/** A method that returns these responses in turn, then repeats the last one. It records its requests. */
export function played<Q extends object, R extends object>(
  info: MethodInfo<Q, R>,
  ...answers: (Init<R> | "timeout")[]
): { path: string; method: GrpcMethod; requests: Q[] } {
  const requests: Q[] = [];
  const method: GrpcMethod = {
    kind: "unary",
    handle(call, message) {
      const answer = answers[requests.length] ?? answers.at(-1)!;
      requests.push(info.request.decode(message.slice()));
      if (answer === "timeout") call.fail(etcdError("Timeout"));
      else call.reply(info.response.encode(answer));
    },
  };
  return { path: info.path, method, requests };
}

/** Starts a member with these methods, and returns the etcdctl flag that points to it. */
export async function member(t: TestContext, ...methods: { path: string; method: GrpcMethod }[]): Promise<string> {
  const { transport, port } = await echoTransport({ router: new Map(methods.map((m) => [m.path, m.method])) });
  t.after(() => transport.close(0));
  return `--endpoints=127.0.0.1:${port}`;
}

export interface RunOptions {
  readonly env?: Readonly<NodeJS.ProcessEnv>;
  /** Leaves stdin open after the input, as a program does that waits for the response. */
  readonly keepsStdinOpen?: boolean;
  /** SIGINT is sent when this resolves. */
  readonly interruption?: Promise<unknown>;
}

/** Runs `etcdctl` with the words of `line`. */
export async function etcdctl(
  line: string,
  stdin = "",
  { env, keepsStdinOpen, interruption }: RunOptions = {},
): Promise<{ stdout: string; stderr: string; code: unknown }> {
  const program = [join(repository, "dist/cli/etcdctl.js"), ...line.split(" ")];
  const child = spawn(process.execPath, program, {
    env: { PATH: process.env.PATH, ...env },
    timeout: 60_000,
    killSignal: "SIGKILL",
  });
  child.stdin.on("error", () => undefined).write(stdin);
  if (!keepsStdinOpen) child.stdin.end();
  void interruption?.then(() => child.kill("SIGINT"));
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { stdout, stderr, code };
}
