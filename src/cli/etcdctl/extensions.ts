/** The commands and flags that etcd's etcdctl lacks: one spec file and one line here for each feature. */

import { ETCDCTL_BACKUP } from "../backup/backup-commands.ts";
import type { Extension } from "../cobra/extension.ts";
import { MEMBER_SHRINK } from "./commands/cluster/shrink-command.ts";
import { snapshotFileCommands } from "./commands/cluster/snapshot-file-commands.ts";
import { CONSOLE } from "./commands/console/console-command.ts";
import { DOCTOR } from "./commands/doctor/doctor-command.ts";
import { FOLLOW } from "./commands/follow/follow-command.ts";
import { INSPECTION } from "./commands/inspect/inspect-commands.ts";

export const ETCDCTL_EXTENSIONS: readonly Extension[] = [
  // A spec file holds only data, and imports its code inside `run`.
  snapshotFileCommands(),
  MEMBER_SHRINK,
  DOCTOR,
  FOLLOW,
  ETCDCTL_BACKUP,
  ...INSPECTION,
  CONSOLE,
];
