/** Runs etcdutl in this process, on real files and without its log. */

import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { runEtcdutl } from "../../src/cli/etcdutl/run-etcdutl.ts";

const fileSystem = new NodeFileSystem();

export async function etcdutl(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  let stdout = "";
  let stderr = "";
  const code = await runEtcdutl(args, {
    environment: { fileSystem, clock: new NodeClock(), logger: SILENT_LOGGER, resolve: async () => undefined },
    stdout: (text) => {
      stdout += text;
    },
    stderr: (text) => {
      stderr += text;
    },
  });
  return { code, stdout, stderr };
}
