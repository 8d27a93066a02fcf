/** `etcdutl vouch`: lets a member go on with its data, where it has no evidence that the data is current. */
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { keepOwnerOf } from "../../base/io/node/service-owner.ts";
import { databasePath } from "../../etcd/disk/data-dir.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { isVouchRequested, vouch } from "../../recovery/markers/vouch.ts";
import type { Invocation } from "../cobra/command.ts";
import { requireTextOutput } from "./result-output.ts";

export async function runVouch({ environment, stdout }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const [path] = args;
  if (path === undefined || path === "" || args.length > 1)
    throw new ToolError("vouch needs exactly one data directory", ExitCode.BadArgs);
  requireTextOutput(flags);
  const { fileSystem } = environment;
  const root = joinPath(path);
  if ((await fileSystem.stat(databasePath(root))) === undefined)
    throw new ToolError(`${goQuote(path)} is not a data directory: it has no member/snap/db`);
  const location = { fileSystem, dirs: { root } };
  if (!(await isVouchRequested(location)))
    throw new ToolError(`no member has asked to be vouched for in ${goQuote(path)}`).withHint(
      "start the member there, and follow the advice in its log.",
    );
  // Under sudo, the member must be able to read the file.
  keepOwnerOf(root);
  await vouch(location);
  stdout(`Vouched for ${goQuote(path)}. A member that waits there goes on now. If it has exited, start it again.\n`);
}
