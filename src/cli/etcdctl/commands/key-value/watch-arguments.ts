/**
 * Determines the keys to watch and the command to run per event, from the arguments, the environment and the `--`
 * separator. DIVERGES: etcdctl watches only the first of three keys, and takes words of the command for keys
 * if the program's name occurs among its arguments (ADR 0071).
 * Source of behaviour: etcdctl/ctlv3/command/watch_command.go (parseWatchArgs).
 */
import { Flag, FlagSet } from "../../../cobra/flag-set.ts";
import { WATCH_FLAGS } from "./flag-specs.ts";

const BAD_NUMBER = "bad number of arguments";
const CONFLICT = "bad number of arguments (found conflicting environment key)";
const NO_COMMANDS = "bad number of arguments (found separator --, but no commands)";
const TOO_MANY = "bad number of arguments (give a key, an optional range end, and a command only after --)";
const NOT_WATCH = "args[0] must be 'watch' for interactive calls";

export interface WatchInput {
  /** The whole command line, program first. */
  readonly processArgs: readonly string[];
  /** The positional arguments. In interactive mode, all words of one input line. */
  readonly args: readonly string[];
  /** The values of ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END; "" if unset. */
  readonly envKey: string;
  readonly envRangeEnd: string;
  readonly interactive: boolean;
}

export type WatchArguments =
  | {
      readonly ok: true;
      readonly keys: readonly string[];
      /** The program to run for each event, with its arguments. Empty if there is none. */
      readonly command: readonly string[];
      /** The flags of an input line in interactive mode; otherwise undefined. */
      readonly flags: FlagSet | undefined;
    }
  | { readonly ok: false; readonly reason: string };

function refuse(reason: string): WatchArguments {
  return { ok: false, reason };
}

export function watchArguments(input: WatchInput): WatchArguments {
  return input.interactive ? interactiveArguments(input) : commandArguments(input);
}

function commandArguments({ processArgs, args, envKey, envRangeEnd }: WatchInput): WatchArguments {
  const at = processArgs.indexOf("watch");
  const raw = at < 0 ? processArgs : processArgs.slice(at + 1);
  const separator = raw.indexOf("--");
  const hasCommand = separator >= 0;
  if (hasCommand && separator === raw.length - 1) return refuse(NO_COMMANDS);
  if (!hasCommand && raw.length < 1 && envKey === "") return refuse(BAD_NUMBER);
  return assemble(args, raw, { envKey, envRangeEnd }, undefined);
}

function interactiveArguments({ args: line, envKey, envRangeEnd }: WatchInput): WatchArguments {
  if (line[0] !== "watch") return refuse(NOT_WATCH);
  const args = line.slice(1);
  const separator = args.indexOf("--");
  const hasCommand = separator >= 0;
  if (hasCommand && separator === args.length - 1) return refuse(NO_COMMANDS);
  const flags = new FlagSet(WATCH_FLAGS.map((spec) => new Flag(spec)));
  const parsed = flags.parse(args);
  if (!parsed.ok) return refuse(parsed.reason);
  if (!hasCommand && envKey === "" && parsed.args.length < 1) return refuse(BAD_NUMBER);
  return assemble(parsed.args, args, { envKey, envRangeEnd }, flags);
}

function assemble(
  args: readonly string[],
  withSeparator: readonly string[],
  env: { readonly envKey: string; readonly envRangeEnd: string },
  flags: FlagSet | undefined,
): WatchArguments {
  const fromEnv = env.envKey === "" ? [] : env.envRangeEnd === "" ? [env.envKey] : [env.envKey, env.envRangeEnd];
  const separator = withSeparator.indexOf("--");
  const command = separator < 0 ? [] : withSeparator.slice(separator + 1);
  // The words after `--` are also the last positional arguments.
  const given = args.slice(0, Math.max(0, args.length - command.length));
  if (given.length > 0 && fromEnv.length > 0) return refuse(CONFLICT);
  if (given.length > 2) return refuse(TOO_MANY);
  return { ok: true, keys: [...fromEnv, ...given], command, flags };
}
