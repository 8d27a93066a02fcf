/**
 * `etcdctl watch`: one watch, or several in interactive mode. It can run a program for every event.
 * Source of behaviour: etcdctl/ctlv3/command/watch_command.go.
 */

import { goQuote, goQuoteBytes } from "../../../../base/go/go-quote.ts";
import { EventType } from "../../../../base/proto/generated/kv.ts";
import type { WatchCreateRequest } from "../../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../../base/proto/message-codec.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { environmentVariable } from "../../../exact-process.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import type { Printer } from "../../../print/printer.ts";
import type { WatchResult } from "../../../print/results.ts";
import { QUOTING_HINT, splitArguments } from "../../arguments/argument-text.ts";
import { prefixRange, starNote } from "../../arguments/operations.ts";
import { badArgs, openSession } from "../../connection/session.ts";
import { WatchStream } from "../../connection/watch-stream.ts";
import { processFailure, runUntilExit } from "../../terminal/process-failure.ts";
import { streamLines } from "../../terminal/stdin.ts";
import { WATCH_FLAGS } from "./flag-specs.ts";
import { type WatchArguments, watchArguments } from "./watch-arguments.ts";

type WatchPrinter = Pick<Printer, "watch">;

/** If `ownPrinter` is given, it replaces the printer that `--write-out` selects. */
export async function runWatch(invocation: Invocation, ownPrinter?: WatchPrinter): Promise<void> {
  const envKey = environmentVariable("ETCDCTL_WATCH_KEY") ?? "";
  const envRangeEnd = environmentVariable("ETCDCTL_WATCH_RANGE_END") ?? "";
  if (envKey === "" && envRangeEnd !== "")
    throw badArgs(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${goQuote(envRangeEnd)}`);
  const parse = (args: readonly string[], interactive: boolean): WatchArguments =>
    watchArguments({ processArgs: process.argv.slice(1), args, envKey, envRangeEnd, interactive });
  if (invocation.flags.bool("interactive")) {
    // DIVERGES: etcdctl ignores these arguments and flags (ADR 0071).
    const hasLineFlag = WATCH_FLAGS.some(({ name }) => name !== "interactive" && invocation.flags.changed(name));
    if (invocation.args.length > 0 || hasLineFlag)
      throw badArgs("watch -i reads keys and their flags from its input lines, such as `watch KEY --prefix`");
    await runInteractive(invocation, envKey, parse, ownPrinter);
    return;
  }
  const parsed = parse(invocation.args, false);
  if (!parsed.ok) throw badArgs(parsed.reason);
  const request = watchRequest(invocation.flags, parsed.keys);
  if (typeof request === "string") {
    await openSession(invocation);
    throw badArgs(request);
  }
  const { connection, printer } = await openSession(invocation);
  const note = starNote(parsed.keys[0]!);
  if (note !== undefined) writeError(`Hint: ${note}\n`);
  const stream = new WatchStream(connection, { endsWithoutLeader: true });
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  stream.watch(
    request,
    new PrintingListener(ownPrinter ?? printer, parsed.command, (error) =>
      error === undefined ? resolve() : reject(error),
    ),
  );
  await promise;
  throw new CommandExit(ExitCode.Interrupted, "watch is canceled by the server");
}

async function runInteractive(
  invocation: Invocation,
  envKey: string,
  parse: (args: readonly string[], interactive: boolean) => WatchArguments,
  ownPrinter: WatchPrinter | undefined,
): Promise<void> {
  const { connection, printer } = await openSession(invocation);
  const stream = new WatchStream(connection, { endsWithoutLeader: true });
  for await (const line of streamLines()) {
    const words = splitArguments(line);
    if (words === undefined) throw new CommandExit(ExitCode.InvalidInput, "invalid syntax", QUOTING_HINT);
    if (words.length < 1) writeError(`Invalid command: ${line} (watch and progress supported)\n`);
    else if (words[0] === "progress" && words.length === 1) stream.requestProgress();
    else if (words[0] !== "watch") writeError(`Invalid command ${line} (only support watch)\n`);
    else if (words.length < 2 && envKey === "")
      writeError(`Invalid command ${line} (command type or key is not provided)\n`);
    else {
      const parsed = parse(words, true);
      if (!parsed.ok) throw badArgs(parsed.reason);
      const request = watchRequest(parsed.flags!, parsed.keys);
      if (typeof request === "string") writeError(`Invalid command ${line} (${request})\n`);
      else stream.watch(request, new PrintingListener(ownPrinter ?? printer, parsed.command, exitOnWatchError));
    }
  }
  throw new CommandExit(
    ExitCode.InvalidInput,
    "error reading watch request line: EOF",
    "`watch -i` ends with its input. Keep stdin open, or run `etcdctl watch KEY`.",
  );
}

/**
 * Exits the process if a watch failed with a CommandExit. In interactive mode no caller awaits an individual watch, so
 * the error cannot be thrown.
 */
function exitOnWatchError(error: Error | undefined): void {
  if (!(error instanceof CommandExit)) return;
  if (error.reason !== undefined) writeError(`Error: ${error.reason}\n`);
  process.exit(error.code);
}

/** Builds the watch request. Returns an error message instead if the arguments are invalid. */
function watchRequest(flags: FlagSet, keys: readonly string[]): Init<WatchCreateRequest> | string {
  if (keys.length < 1) return "bad number of arguments";
  const isPrefix = flags.bool("prefix");
  if (keys.length === 2 && isPrefix) return "`range_end` and `--prefix` are mutually exclusive";
  const rangeEnd = keys.length === 2 ? rawBytes(keys[1]!) : undefined;
  return {
    ...(isPrefix ? prefixRange(keys[0]!) : { key: rawBytes(keys[0]!), rangeEnd }),
    startRevision: flags.number("rev"),
    prevKv: flags.bool("prev-kv"),
    progressNotify: flags.bool("progress-notify"),
  };
}

/** Prints the results of one watch. As in etcdctl, "watch was canceled" is printed before the final result. */
class PrintingListener {
  readonly #printer: WatchPrinter;
  readonly #command: readonly string[];
  readonly #onFinished: (error: Error | undefined) => void;
  #last: WatchResult | undefined;
  /** Settles when the per-event program has run for all events received so far. */
  #runs = Promise.resolve();

  constructor(printer: WatchPrinter, command: readonly string[], onFinished: (error: Error | undefined) => void) {
    this.#printer = printer;
    this.#command = command;
    this.#onFinished = onFinished;
  }

  onResult(result: WatchResult): void {
    this.#enqueue(() => this.#take(result));
  }

  onEnd(reason: string | undefined): void {
    this.#enqueue(() => this.#end(reason));
  }

  /** Queues work behind this watch's running per-event program, if any. Other watches are not delayed. */
  #enqueue(work: () => void | Promise<void>): void {
    if (this.#command.length === 0) void work();
    else this.#runs = this.#runs.then(work);
  }

  async #take(result: WatchResult): Promise<void> {
    if (result.canceled) {
      this.#last = result;
      return;
    }
    if (result.events.length === 0 && result.header.revision !== 0)
      writeOut(`progress notify: ${result.header.revision}\n`);
    if (!this.#print(result) || this.#command.length === 0) return;
    for (const event of result.events) await this.#run(result, event);
  }

  #end(reason: string | undefined): void {
    writeError(`watch was canceled (${reason ?? "<nil>"})\n`);
    const header = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };
    if (
      this.#print(
        this.#last ?? { header, events: [], compactRevision: 0, canceled: true, created: false, cancelReason: "" },
      )
    )
      this.#onFinished(undefined);
  }

  /** Prints a result. Returns false if the output format does not support watch results, which fails the command. */
  #print(result: WatchResult): boolean {
    try {
      this.#printer.watch(result);
      return true;
    } catch (error) {
      if (!(error instanceof CommandExit)) throw error;
      this.#onFinished(error);
      return false;
    }
  }

  async #run(result: WatchResult, event: WatchResult["events"][number]): Promise<void> {
    const empty = new Uint8Array(0);
    const done = await runUntilExit(this.#command, {
      ...process.env,
      ETCD_WATCH_REVISION: String(result.header.revision),
      ETCD_WATCH_EVENT_TYPE: event.type === EventType.DELETE ? '"DELETE"' : '"PUT"',
      ETCD_WATCH_KEY: goQuoteBytes(event.kv?.key ?? empty),
      ETCD_WATCH_VALUE: goQuoteBytes(event.kv?.value ?? empty),
    });
    if (done.error === undefined && done.status === 0) return;
    const shown = `[${this.#command.map(goQuote).join(" ")}]`;
    writeError(`command ${shown} error (${processFailure(this.#command[0]!, done)})\n`);
    process.exit(1);
  }
}
