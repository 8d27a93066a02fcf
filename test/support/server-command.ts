/** Runs the server's command line up to its configuration, without files or a process. */
import { utf8 } from "../../src/base/bytes.ts";
import { type ServerCommand, serverCommand } from "../../src/cli/config/server-command.ts";
import { createLogger } from "../../src/cli/log/zap-logger.ts";
import type { FlagCase } from "../cli/flag-cases.ts";
import { CollectedLog } from "./collected-log.ts";

export function runServerCommand(
  flagCase: FlagCase,
  readOther?: (path: string) => Uint8Array,
): {
  command: ServerCommand;
  lines: CollectedLog["lines"];
  stderr: string;
  stdout: string;
} {
  const sink = new CollectedLog();
  let stderr = "";
  let stdout = "";
  const command = serverCommand({
    args: ["etcd", ...flagCase.args],
    environment: flagCase.environment ?? {},
    readFile: (path) => {
      if (path === "FILE") return utf8(flagCase.file!);
      if (readOther !== undefined) return readOther(path);
      throw Object.assign(new Error(path), { code: path === "/" ? "EISDIR" : "ENOENT" });
    },
    openLogger: (config) => {
      const missing = config.outputs.find((output) => output.startsWith("/nonexistent"));
      if (missing !== undefined)
        return {
          ok: false,
          reason: `open sink ${JSON.stringify(missing)}: open ${missing}: no such file or directory`,
        };
      const { level } = config;
      return { ok: true, logger: createLogger({ level, format: "json", sinks: [sink], wallNow: () => 0 }) };
    },
    defaultHost: () => ({ ok: true, host: "192.0.2.1" }),
    stdout: (text) => {
      stdout += text;
    },
    stderr: (text) => {
      stderr += text;
    },
    versions: { etcd: "3.7.5", package: "0", node: "v20", platform: "linux", arch: "x64", gitSha: "-" },
  });
  return { command, lines: sink.lines, stderr, stdout };
}
