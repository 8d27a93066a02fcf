/** `etcdctl snapshot restore|status`, which etcd removed in 3.6: etcdutl's commands. Connection flags are unused. */
import type { CommandSpec } from "../../../cobra/command.ts";
import type { Extension } from "../../../cobra/extension.ts";
import { processSurroundings } from "../../../etcdutl/process-surroundings.ts";
import { snapshotCommand } from "../../../etcdutl/snapshot-commands.ts";
import { toolExit } from "../../../etcdutl/tool-exit.ts";

export function snapshotFileCommands(): Extension {
  const surroundings = processSurroundings();
  const adapt = (spec: CommandSpec): CommandSpec => ({
    ...spec,
    async run(invocation) {
      try {
        await spec.run?.(invocation);
      } catch (error) {
        throw toolExit(error, surroundings.environment.logger);
      }
    },
  });
  return { under: "snapshot", commands: snapshotCommand(surroundings).commands!.map(adapt) };
}
