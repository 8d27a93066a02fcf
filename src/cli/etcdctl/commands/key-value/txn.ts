/**
 * `etcdctl txn`. Reads three blocks from stdin, each terminated by an empty line: the comparisons, the requests for
 * success and the requests for failure.
 * Source of behaviour: etcdctl/ctlv3/command/txn_command.go.
 */

import { isatty } from "node:tty";
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import { goQuote } from "../../../../base/go/go-quote.ts";
import {
  type Compare,
  CompareResult,
  CompareTarget,
  KVService,
  type RequestOp,
} from "../../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../../base/proto/message-codec.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { Command, type CommandSpec, type Invocation, type ProgramSpec } from "../../../cobra/command.ts";
import { CommandExit, checkArgumentCount, ExitCode } from "../../../cobra/program.ts";
import { usageText } from "../../../cobra/usage-text.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { argumentText, QUOTING_HINT, splitArguments, unquote } from "../../arguments/argument-text.ts";
import { parseInt64 } from "../../arguments/integers.ts";
import { deleteRequest, putRequest, rangeRequest } from "../../arguments/operations.ts";
import { connectDeadline, givenDeadline, withSession } from "../../connection/session.ts";
import { StdinLines } from "../../terminal/stdin.ts";
import { warnOfRange } from "./del.ts";
import { DEL, GET, PUT } from "./single-key-commands.ts";

export async function runTxn(invocation: Invocation): Promise<void> {
  await withSession(invocation, async ({ connection, printer }) => {
    const lines = new StdinLines();
    const prompt = (text: string): void => {
      if (invocation.flags.bool("interactive")) writeOut(`${text}\n`);
    };
    prompt("compares:");
    const compare = readComparisons(lines);
    prompt("success requests (get, put, del):");
    const success = await readOperations(lines, 1);
    prompt("failure requests (get, put, del):");
    const failure = await readOperations(lines, 0);
    // DIVERGES: etcdctl ignores what follows the third block, and prints SUCCESS for requests that cannot run. One
    // empty line too many causes either (ADR 0071).
    if (!isatty(0) && (await lines.hasMoreText()))
      throw invalid("the input goes on after the requests for failure", BLOCKS_HINT);
    if (compare.length === 0 && failure.length > 0)
      throw invalid("there are requests for failure, but no comparison that could fail", BLOCKS_HINT);
    const repeatable = [...success, ...failure].every((op) => op.requestRange !== undefined);
    await connection.ready(connectDeadline(invocation));
    printer.txn(
      await connection.call(KVService.txn, { compare, success, failure }, givenDeadline(invocation), { repeatable }),
    );
  });
}

function invalid(reason: string, hint?: string): CommandExit {
  return new CommandExit(ExitCode.InvalidInput, reason, hint);
}

const BLOCKS_HINT =
  "nothing was sent. txn reads comparisons, one empty line, the requests for success, one empty line, and the " +
  "requests for failure.";
const EOF_HINT = `the input ended early, and ${BLOCKS_HINT} Lines end in LF or CRLF, not in CR alone.`;

/**
 * Yields the lines up to the next empty line. After `linesMin` lines, the end of a file or pipe also closes the block.
 * On a terminal, Ctrl-D cancels the transaction.
 */
function* block(lines: StdinLines, linesMin: number): Generator<string> {
  for (let count = 0; ; count++) {
    const line = lines.next();
    if (line === undefined && count >= linesMin && !isatty(0)) return;
    if (line === undefined) throw invalid("EOF", EOF_HINT);
    // A key or a value may have zero bytes, but the word before it may not.
    if (/^[^ "]*\0/.test(line))
      throw invalid("the input has zero bytes, as in UTF-16 without a byte order mark", "save it as UTF-8.");
    const trimmed = line.trim();
    if (trimmed === "") return;
    yield trimmed;
  }
}

function readComparisons(lines: StdinLines): Init<Compare>[] {
  const comparisons: Init<Compare>[] = [];
  for (const line of block(lines, Number.POSITIVE_INFINITY)) comparisons.push(parseCompare(line));
  return comparisons;
}

/** Reads one block of requests. An invalid line fails at once, before the next line is read. */
async function readOperations(lines: StdinLines, linesMin: number): Promise<Init<RequestOp>[]> {
  const operations: Init<RequestOp>[] = [];
  for (const line of block(lines, linesMin)) operations.push(await parseOperation(line));
  return operations;
}

function lineCommand(spec: CommandSpec): CommandSpec {
  const { group: _group, ...rest } = spec;
  return rest;
}

/** Parses one request line: `put`, `get` or `del`, with the same flags as on the command line. */
async function parseOperation(line: string): Promise<Init<RequestOp>> {
  const words = splitArguments(line);
  if (words === undefined) throw invalid("invalid syntax", QUOTING_HINT);
  if (words.length < 2) throw invalid(`invalid txn compare request: ${line}`);
  const program: ProgramSpec = {
    use: "",
    short: "",
    prefixMatching: true,
    commands: [lineCommand(PUT), lineCommand(GET), lineCommand(DEL)],
  };
  const found = new Command(program, program, undefined).find(words);
  const { command } = found;
  const refused = invalid(`invalid txn request: ${line}`);
  if (found.refusal !== undefined || command.parent === undefined) throw refused;
  const flags = command.flags();
  const parsed = flags.parse(found.args);
  if (!parsed.ok || flags.bool("help")) {
    writeError(`${usageText(command)}\n`);
    throw refused;
  }
  checkArgumentCount({ command, flags, args: parsed.args });
  switch (command.name) {
    case "put":
      // DIVERGES: for a missing value, etcdctl stores what is left of a long script (ADR 0071).
      return { requestPut: putRequest(flags, parsed.args, isatty(0) ? undefined : () => EMPTY_BYTES) };
    case "get":
      return { requestRange: rangeRequest(flags, parsed.args) };
    default: {
      const { request, needsWarning } = deleteRequest(flags, parsed.args);
      if (needsWarning) await warnOfRange(parsed.args.map(argumentText));
      return { requestDeleteRange: request };
    }
  }
}

const COMPARISON_HINT = `write one comparison on each line, as in mod("key") > "0": ${QUOTING_HINT}`;

const RESULTS: Readonly<Record<string, CompareResult>> = {
  "=": CompareResult.EQUAL,
  "!=": CompareResult.NOT_EQUAL,
  ">": CompareResult.GREATER,
  "<": CompareResult.LESS,
};

/**
 * Parses a comparison such as `mod("key") > "0"`. The targets are `version` (`ver`), `create` (`c`), `mod` (`m`),
 * `value` (`val`) and `lease`. Exported for tests.
 */
export function parseCompare(line: string): Init<Compare> {
  const paren = line.indexOf("(");
  if (paren < 0) throw invalid(`malformed comparison: ${line}`);
  const target = line.slice(0, paren);
  const parts = scanComparison(line.slice(paren + 1));
  const { key, operator, value, rest = "" } = parts;
  if (key === undefined || operator === undefined || value === undefined) {
    const shown = `${target}(${goQuote(argumentText(key ?? ""))}) ${operator ?? ""} ${goQuote(value ?? "")}`;
    throw invalid(`malformed comparison: ${line}; got ${shown}`, COMPARISON_HINT);
  }
  // DIVERGES: etcdctl ignores the rest of the line, such as a second condition (ADR 0071).
  if (rest.trim() !== "") throw invalid(`malformed comparison: ${line} (text after the value)`, COMPARISON_HINT);
  const number = (base: 10 | 16): bigint => {
    const parsed = parseInt64(value, base);
    if (!parsed.ok) throw invalid(`invalid txn compare request: ${line}`);
    return parsed.value;
  };
  const result = RESULTS[operator];
  const base = { key: rawBytes(key) };
  const made = ((): Init<Compare> => {
    switch (target) {
      case "ver":
      case "version":
        return { ...base, target: CompareTarget.VERSION, version: Number(number(10)) };
      case "c":
      case "create":
        return { ...base, target: CompareTarget.CREATE, createRevision: Number(number(10)) };
      case "m":
      case "mod":
        return { ...base, target: CompareTarget.MOD, modRevision: Number(number(10)) };
      case "val":
      case "value":
        return { ...base, target: CompareTarget.VALUE, value: rawBytes(value) };
      case "lease":
        // etcd's etcdctl crashes on a lease comparison. The ID is parsed as hexadecimal, like lease IDs in all other
        // commands.
        return { ...base, target: CompareTarget.LEASE, lease: number(16) };
      default:
        throw invalid(`malformed comparison: ${line} (unknown target ${target})`);
    }
  })();
  if (result === undefined) throw invalid(`malformed comparison: ${line} (unknown operator ${operator})`);
  return { ...made, result };
}

interface Scanned {
  readonly key: string | undefined;
  readonly operator: string | undefined;
  readonly value: string | undefined;
  /** The text after the value. */
  readonly rest?: string;
}

const QUOTED = /^(?:"(?:[^"\\]|\\.)*"|`[^`]*`)/;

/** Parses `%q) %s %q` as Go's fmt.Sscanf does. Fields after the first mismatch are undefined. */
function scanComparison(text: string): Scanned {
  const keyMatch = QUOTED.exec(text.trimStart());
  const key = keyMatch === null ? undefined : unquote(keyMatch[0]);
  if (keyMatch === null || key === undefined) return { key: undefined, operator: undefined, value: undefined };
  const afterKey = text.trimStart().slice(keyMatch[0].length);
  const operatorMatch = /^\)\s+(\S+)/.exec(afterKey);
  if (operatorMatch === null) return { key, operator: undefined, value: undefined };
  const operator = operatorMatch[1]!;
  const afterOperator = afterKey.slice(operatorMatch[0].length).trimStart();
  const valueMatch = QUOTED.exec(afterOperator);
  if (valueMatch === null) return { key, operator, value: undefined };
  return { key, operator, value: unquote(valueMatch[0]), rest: afterOperator.slice(valueMatch[0].length) };
}
