/** The command `completion`, which etcdctl and etcdutl share. */
import { goQuote } from "../../base/go/go-quote.ts";
import { type Command, type CommandSpec, exactArgs } from "./command.ts";

export const COMPLETION_COMMAND: CommandSpec = {
  use: "completion [bash|zsh|fish|powershell]",
  short: "Generate completion script",
  disableFlagsInUseLine: true,
  validArgs: ["bash", "zsh", "fish", "powershell"],
  checkArgs: (command, args) => exactArgs(1)(command, args) ?? onlyValidArgs(command, args),
  run: async (invocation) => (await import("./completion-script.ts")).printCompletionScript(invocation),
};

/** Rejects arguments that are not listed in {@link CommandSpec.validArgs}. */
function onlyValidArgs(command: Command, args: readonly string[]): string | undefined {
  const wrong = args.find((arg) => command.spec.validArgs?.includes(arg) !== true);
  return wrong === undefined ? undefined : `invalid argument ${goQuote(wrong)} for "${command.path}"`;
}
