/**
 * Builds requests from the flags and arguments of `get`, `put` and `del`. `txn` uses the same code for its input lines.
 * Source of behaviour: etcdctl/ctlv3/command (get, put, del), client/v3/op.go.
 */

import { prefixRangeEnd } from "../../../base/bytes.ts";
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import { rawBytes } from "../../../base/text/raw-text.ts";
import type { FlagSet } from "../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { badArgs } from "../connection/session.ts";
import { readAllStdin } from "../terminal/stdin.ts";
import { parseInt64 } from "./integers.ts";

/** The range end `\0`, which selects every key from the start key on. */
const OPEN_END = new Uint8Array(1);
const EVERY_KEY = new Uint8Array(1);

const ORDERS: Readonly<Record<string, SortOrder>> = {
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
  "": SortOrder.NONE,
};
const TARGETS: Readonly<Record<string, SortTarget>> = {
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
  "": SortTarget.KEY,
};

function badFeature(reason: string): CommandExit {
  return new CommandExit(ExitCode.BadFeature, reason);
}

/**
 * Parses --consistency: true for `s`, false for `l`. Any other value throws a {@link CommandExit} whose message quotes
 * `shown`.
 */
export function isSerializable(consistency: string, shown: string = consistency): boolean {
  if (consistency === "s") return true;
  if (consistency === "l") return false;
  throw badFeature(`unknown consistency flag "${shown}"`);
}

export function rangeRequest(flags: FlagSet, args: readonly string[]): Init<RangeRequest> {
  if (args.length === 0) throw badArgs("get command needs one argument as key and an optional argument as range_end");
  const isPrefix = flags.bool("prefix");
  const isFromKey = flags.bool("from-key");
  if (isPrefix && isFromKey) throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  const keysOnly = flags.bool("keys-only");
  const countOnly = flags.bool("count-only");
  if (keysOnly && countOnly)
    throw badArgs("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  const serializable = isSerializable(flags.text("consistency"));
  if (args.length > 1 && (isPrefix || isFromKey))
    throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  const order = ORDERS[flags.text("order").toUpperCase()];
  if (order === undefined) throw badFeature(`bad sort order ${flags.text("order")}`);
  const sortTarget = TARGETS[flags.text("sort-by").toUpperCase()];
  if (sortTarget === undefined) throw badFeature(`bad sort target ${flags.text("sort-by")}`);
  const revisions = revisionLimits(flags);
  return {
    ...keyRange(args, isPrefix, isFromKey),
    limit: flags.number("limit"),
    revision: Math.max(0, flags.number("rev")),
    // The store already returns keys in ascending order. Requesting that order would only make the server sort.
    sortOrder: sortTarget === SortTarget.KEY && order === SortOrder.ASCEND ? SortOrder.NONE : order,
    sortTarget,
    serializable,
    keysOnly,
    countOnly,
    ...revisions,
  };
}

function revisionLimits(flags: FlagSet): Init<RangeRequest> {
  const [minCreate, maxCreate, minMod, maxMod] = ["min-create-rev", "max-create-rev", "min-mod-rev", "max-mod-rev"].map(
    (name) => flags.number(name),
  ) as [number, number, number, number];
  if (maxCreate > 0 && minCreate > maxCreate)
    throw badFeature(`getMinCreateRev(=${minCreate}) > getMaxCreateRev(=${maxCreate})`);
  if (maxMod > 0 && minMod > maxMod) throw badFeature(`getMinModRev(=${minMod}) > getMaxModRev(=${maxMod})`);
  return {
    minCreateRevision: Math.max(0, minCreate),
    maxCreateRevision: Math.max(0, maxCreate),
    minModRevision: Math.max(0, minMod),
    maxModRevision: Math.max(0, maxMod),
  };
}

/** Returns the key and range end for a single key, [key, end), a prefix, or everything from the key on. */
function keyRange(
  args: readonly string[],
  isPrefix: boolean,
  isFromKey: boolean,
): { key: Uint8Array; rangeEnd: Uint8Array | undefined } {
  const key = rawBytes(args[0]!);
  if (isPrefix || isFromKey) {
    if (key.length === 0) return { key: EVERY_KEY, rangeEnd: OPEN_END };
    return { key, rangeEnd: isPrefix ? prefixRangeEnd(key) : OPEN_END };
  }
  return { key, rangeEnd: args.length > 1 ? rawBytes(args[1]!) : undefined };
}

const PUT_ARGUMENTS = "put command needs 1 argument and input from stdin or 2 arguments";

/** `readValue` is called if the arguments have no value. */
export function putRequest(
  flags: FlagSet,
  args: readonly string[],
  readValue: () => Uint8Array = readAllStdin,
): Init<PutRequest> {
  if (args.length === 0) throw badArgs(PUT_ARGUMENTS);
  const ignoreValue = flags.bool("ignore-value");
  if (ignoreValue && args.length > 1) throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  let value: Uint8Array | undefined;
  if (!ignoreValue) {
    value = args.length > 1 ? rawBytes(args[1]!) : readValue();
    if (args.length === 1 && value.length === 0) throw badArgs(PUT_ARGUMENTS);
  }
  const lease = parseInt64(flags.text("lease"), 16);
  if (!lease.ok) throw badArgs(`bad lease ID (${lease.reason}), expecting ID in Hex`);
  return {
    key: rawBytes(args[0]!),
    value,
    lease: lease.value,
    prevKv: flags.bool("prev-kv"),
    ignoreValue,
    ignoreLease: flags.bool("ignore-lease"),
  };
}

export interface Deletion {
  readonly request: Init<DeleteRangeRequest>;
  /** True if a range is deleted without --range. The command then warns and pauses, so that the user can cancel. */
  readonly needsWarning: boolean;
}

export function deleteRequest(flags: FlagSet, args: readonly string[]): Deletion {
  const isPrefix = flags.bool("prefix");
  const isFromKey = flags.bool("from-key");
  if (isPrefix && isFromKey) throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  if (args.length > 1 && (isPrefix || isFromKey))
    throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  return {
    request: { ...keyRange(args, isPrefix, isFromKey), prevKv: flags.bool("prev-kv") },
    needsWarning: args.length > 1 && !flags.bool("range"),
  };
}

/** For a key with a star, returns the sentence that says how to select several keys. */
export function starNote(key: string): string | undefined {
  if (!key.includes("*")) return undefined;
  return "* is an ordinary character in a key, not a wildcard. For all keys that start alike, give that start and --prefix.";
}

/** The range of all keys with a prefix. The empty prefix selects every key. */
export function prefixRange(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = rawBytes(prefix);
  return key.length === 0 ? { key: EVERY_KEY, rangeEnd: OPEN_END } : { key, rangeEnd: prefixRangeEnd(key) };
}
