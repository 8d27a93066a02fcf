/** The commands and flags that etcd's etcdutl lacks: one spec file and one line here for each feature. */

import type { CommandSurroundings } from "../../offline/tool-environment.ts";
import { etcdutlBackup } from "../backup/backup-commands.ts";
import type { Extension } from "../cobra/extension.ts";
import { COMMAND_HELP } from "./command-help.ts";
import { recoverCommand } from "./recover-command.ts";
import { verifyCommand } from "./verify-command.ts";

export const ETCDUTL_EXTENSIONS: readonly ((surroundings: CommandSurroundings) => Extension | readonly Extension[])[] =
  [
    // A spec file holds only data, and imports its code inside `run`.
    etcdutlBackup,
    recoverCommand,
    verifyCommand,
    () => COMMAND_HELP,
  ];
