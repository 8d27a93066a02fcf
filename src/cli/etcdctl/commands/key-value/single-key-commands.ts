/** Command specs of `get`, `put` and `del`. `txn` also uses them to parse its requests. */
import type { CommandSpec } from "../../../cobra/command.ts";
import { bool, int64 } from "./flag-specs.ts";

export const KEY_VALUE_GROUP = { id: "kv", title: "Key-value commands" } as const;

export const GET: CommandSpec = {
  use: "get [options] <key> [range_end]",
  args: { max: 2 },
  short: "Gets the key or a range of keys",
  group: KEY_VALUE_GROUP.id,
  flags: [
    {
      name: "consistency",
      kind: "string",
      default: "l",
      usage: "Linearizable(l) or Serializable(s)",
      choices: ["l", "s"],
    },
    {
      name: "order",
      kind: "string",
      default: "",
      usage: "Order of results; ASCEND or DESCEND (ASCEND by default)",
      choices: ["ASCEND", "DESCEND"],
    },
    {
      name: "sort-by",
      kind: "string",
      default: "",
      usage: "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION",
      choices: ["CREATE", "KEY", "MODIFY", "VALUE", "VERSION"],
    },
    int64("limit", "Maximum number of results"),
    bool("prefix", "Get keys with matching prefix"),
    bool("from-key", "Get keys that are greater than or equal to the given key using byte compare"),
    int64("rev", "Specify the kv revision"),
    bool("keys-only", "Get only the keys"),
    bool("count-only", "Get only the count"),
    bool("print-value-only", 'Only write values when using the "simple" output format'),
    int64("min-create-rev", "Minimum create revision"),
    int64("max-create-rev", "Maximum create revision"),
    int64("min-mod-rev", "Minimum modification revision"),
    int64("max-mod-rev", "Maximum modification revision"),
    bool("stream", "Use the RangeStream RPC"),
  ],
  run: async (invocation) => (await import("./get.ts")).runGet(invocation),
};

export const PUT: CommandSpec = {
  use: "put [options] <key> <value> (<value> can also be given from stdin)",
  args: { max: 2 },
  short: "Puts the given key into the store",
  long: `
Puts the given key into the store.

When <value> begins with '-', <value> is interpreted as a flag.
Insert '--' for workaround:

$ put <key> -- <value>
$ put -- <key> <value>

If <value> isn't given as a command line argument and '--ignore-value' is not specified,
this command tries to read the value from standard input.

If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
this command tries to read the value from standard input.

For example,
$ cat file | put <key>
will store the content of the file to <key>.
`,
  group: KEY_VALUE_GROUP.id,
  flags: [
    { name: "lease", kind: "string", default: "0", usage: "lease ID (in hexadecimal) to attach to the key" },
    bool("prev-kv", "return the previous key-value pair before modification"),
    bool("ignore-value", "updates the key using its current value"),
    bool("ignore-lease", "updates the key using its current lease"),
  ],
  run: async (invocation) => (await import("./put.ts")).runPut(invocation),
};

export const DEL: CommandSpec = {
  use: "del [options] <key> [range_end]",
  args: { min: 1, max: 2, error: "del command needs one argument as key and an optional argument as range_end" },
  short: "Removes the specified key or range of keys [key, range_end)",
  group: KEY_VALUE_GROUP.id,
  flags: [
    bool("prefix", "delete keys with matching prefix"),
    bool("prev-kv", "return deleted key-value pairs"),
    bool("from-key", "delete keys that are greater than or equal to the given key using byte compare"),
    bool("range", "delete range of keys"),
  ],
  run: async (invocation) => (await import("./del.ts")).runDel(invocation),
};
