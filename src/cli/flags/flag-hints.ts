/** Hints that are printed after etcd's error for a wrong flag, value or subcommand. */
import { closestNames } from "../../base/text/closest-names.ts";
import type { Option } from "../../etcd/member/config/options/option.ts";
import { parseGoBool } from "./go-number.ts";
import { renamedFlags } from "./renamed-flags.ts";
import { SERVER_FLAGS } from "./server-flags.ts";

const ETCDCTL_COMMANDS =
  "alarm auth backup compaction defrag del diff doctor downgrade du elect endpoint get history lease lock make-mirror " +
  "member move-leader put role snapshot top txn undelete user watch console export import revert";

const OTHER_COMMANDS: ReadonlyMap<string, string> = new Map([
  ...ETCDCTL_COMMANDS.split(" ").map((name) => [name, `etcdctl ${name}`] as const),
  ...["hashkv", "migrate", "recover"].map((name) => [name, `etcdutl ${name}`] as const),
  ["restore", "etcdutl snapshot restore"],
]);

/** Describes the values that an option accepts, as a phrase to follow "expected". */
export function expectedValue({ kind, unit, values }: Option): string {
  if (values !== undefined) return `one of ${values.join(", ")}`;
  if (kind === "size" || unit?.endsWith("bytes")) return `a number of ${unit ?? "bytes"} or a size such as 8GiB`;
  if (unit !== undefined) return `a whole number of ${unit} or a duration such as 5s`;
  if (kind === "bool") return "true or false";
  if (kind === "duration") return "a duration with a unit, such as 500ms, 5s or 1h";
  if (kind === "uint32") return "a whole number from 0 to 4294967295";
  if (kind.includes("int")) return kind.startsWith("u") ? "a whole number, 0 or more" : "a whole number";
  if (kind === "origins") return "origins such as https://app.example, separated by commas";
  if (kind === "urls") return "URLs such as http://10.0.0.1:2379, separated by commas";
  if (kind === "feature-gates") return "pairs such as InitialCorruptCheck=true, separated by commas";
  return kind === "string" ? "a single value" : "a list of values";
}

/** Returns hints for a flag that the parser rejected: the values that it takes, or a similar flag name. */
export function flagHints(name: string): string[] {
  const option = SERVER_FLAGS.find((each) => each.name === name);
  if (option !== undefined) return [`--${name} takes ${expectedValue(option)}.`];
  if (name === "" || renamedFlags([name]).length > 0) return [];
  const names = SERVER_FLAGS.filter(({ kind }) => kind !== "ignored").map((each) => each.name);
  const [closest] = closestNames(name.replaceAll("_", "-"), ["help", ...names]);
  return closest === undefined ? [] : [`Did you mean --${closest}?`];
}

/** Returns a hint for the stray argument at `index`, which is neither a flag nor a flag's value. */
export function wordHint(args: readonly string[], index: number): string | undefined {
  const [before = "", word = ""] = args.slice(index - 1);
  const flag = SERVER_FLAGS.find(({ name }) => name === before.replace(/^--?/, ""));
  if (flag?.kind === "bool" && parseGoBool(word) !== undefined) return `Did you mean --${flag.name}=${word}?`;
  if (/^ETCD_\w+=/.test(word)) return "Set an environment variable before the command, or with Environment= in a unit.";
  if (/^([A-Z][A-Za-z]+=|\[[A-Z][a-z]+\]$)/.test(word))
    return "If this is a line of a systemd unit, remove the backslash at the end of the line before it.";
  if (/^[\s\\]+$/.test(word)) return "A backslash continues a command only if nothing follows it on its line.";
  if (flag?.name === "config" || /^[^=]*\.(ya?ml|json|conf)$/.test(word))
    return "Name a configuration file with --config-file.";
  if (before.endsWith(",")) return "Put quotes around a list that has spaces.";
  if (["start", "run", "serve", "server"].includes(word)) return "etcd starts a server without a subcommand.";
  if (["stop", "restart", "reload", "status"].includes(word))
    return "etcd runs in the foreground until SIGTERM. Use the service manager that has started it.";
  // Another program's command may change data, so it is suggested only for its exact name.
  const elsewhere = OTHER_COMMANDS.get(word);
  if (elsewhere !== undefined) return `Did you mean "${elsewhere}"?`;
  const own = new Map([
    ...["dev", "gateway", "grpc-proxy"].map((name) => [name, `etcd ${name}`] as const),
    ...["help", ...SERVER_FLAGS.filter(({ kind }) => kind !== "ignored").map(({ name }) => name)].map(
      (name) => [name, `etcd --${name}`] as const,
    ),
    ["proxy", "etcd grpc-proxy"],
  ]);
  const [closest] = closestNames(word.split("=")[0]!, [...own.keys()]);
  return closest === undefined ? undefined : `Did you mean "${own.get(closest)}"?`;
}
