/** The flags of the commands that can salvage a damaged database: use what is intact, and list what is lost. */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { FlagSet, FlagSpec } from "../cobra/flag-set.ts";

export const SALVAGE_FLAGS: readonly FlagSpec[] = [
  {
    name: "salvage",
    kind: "bool",
    default: "false",
    usage: "Take what is intact in a damaged source, and list what is lost",
    isExtension: true,
  },
  {
    name: "salvage-report",
    kind: "string",
    default: "",
    usage: "With --salvage: write the complete lists to this JSON file",
    isExtension: true,
  },
];

/** True if --salvage is given. Throws ToolError if --salvage-report is misused. */
export function wantsSalvage(flags: FlagSet): boolean {
  if (!flags.bool("salvage") && flags.text("salvage-report") !== "")
    throw new ToolError("--salvage-report needs --salvage", ExitCode.BadArgs);
  if (flags.text("salvage-report") === "-")
    throw new ToolError('--salvage-report needs a file, not stdout. Write ./- for a file named "-"', ExitCode.BadArgs);
  return flags.bool("salvage");
}
