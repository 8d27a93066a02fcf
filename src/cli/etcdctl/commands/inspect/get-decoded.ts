/**
 * `etcdctl get` with `--decode` (decode Kubernetes values), `--from` (read a snapshot, data directory or backup instead
 * of the cluster) or both.
 */
import { isatty } from "node:tty";
import { queryRange } from "../../../../apps/inspect/range-query.ts";
import { requestSpan } from "../../../../apps/inspect/source/key-span.ts";
import type { Entry, Source } from "../../../../apps/inspect/source/source.ts";
import { displayedValue, isPlainJson } from "../../../../apps/inspect/value-text.ts";
import { toJson } from "../../../../apps/kubernetes/render.ts";
import { decodeStored } from "../../../../apps/kubernetes/stored-value.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { RangeRequest } from "../../../../base/proto/generated/rpc.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { escapeControls, terminalLines, terminalText } from "../../../../base/text/terminal-text.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { createPrinter } from "../../../print/create-printer.ts";
import { rangeRequest } from "../../arguments/operations.ts";
import { badArgs } from "../../connection/session.ts";
import { printRange, runGet } from "../key-value/get.ts";
import { checkDecodesWithKeys } from "./encryption-keys.ts";
import { decodedText, disclosed, entryJson, heading, valueJson } from "./entry-text.ts";
import { checkBackupFlag, checkSourceFlags, outputFormat } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { jsonLine } from "./report-text.ts";

interface Query {
  readonly inspection: Inspection;
  readonly flags: FlagSet;
  readonly source: Source;
  readonly request: RangeRequest;
  /** `newest` is the latest revision of the data being read, and `revision` is the one to read at. */
  readonly newest: number;
  readonly revision: number;
}

export async function runDecodedGet(invocation: Invocation): Promise<void> {
  const { flags, args } = invocation;
  checkSourceFlags(flags);
  checkBackupFlag(flags);
  checkDecodesWithKeys(flags);
  const decodes = flags.bool("decode");
  if (!decodes && !flags.changed("from") && !flags.changed("at")) return runGet(invocation);
  const request = RangeRequest.create(rangeRequest(flags, args));
  if (request.key.length === 0) throw badArgs("the key is empty; add --prefix to get all keys");
  if (decodes && request.countOnly) throw badArgs("--count-only has no values to decode");
  const format = outputFormat(invocation);
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({
      revision: request.revision || undefined,
      serializable: request.serializable,
    });
    const { revision: newest } = await source.view(requestSpan(request));
    const query = { inspection, flags, source, request, newest, revision: request.revision || newest };
    if (!decodes) await printUndecoded(query, format);
    else if (format !== "json") await printYaml(query);
    else if (flags.bool("print-value-only")) await printAsKubectl(query);
    else await printJson(query);
  });
}

function entriesOf({ source, request, revision, inspection }: Query): AsyncIterable<Entry> {
  return queryRange(source, request, { revision, onProgress: inspection.onProgress });
}

/** Calls `visit` for each entry in the range. Resolves to the `count` and `more` fields of a Range response. */
async function visitRange(
  query: Query,
  visit: (entry: Entry, index: number) => void,
): Promise<{ count: number; more: boolean }> {
  const { source, request, revision } = query;
  const count = await source.count(requestSpan(request), { revision });
  if (request.countOnly) return { count, more: false };
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  let index = 0;
  for await (const entry of entriesOf({ ...query, request: { ...request, limit: limit + 1 } })) {
    if (index === limit) return { count, more: true };
    visit(entry, index++);
  }
  return { count, more: false };
}

/**
 * Prints the result as plain `get` does. Control characters are escaped on a terminal; a file or a pipe gets the exact
 * bytes.
 */
async function printUndecoded(query: Query, format: string): Promise<void> {
  const isHex = query.flags.bool("hex");
  const escapes = format === "simple" && !isHex && isatty(1);
  const kvs: Entry[] = [];
  const totals = await visitRange(query, (entry) => {
    kvs.push(
      escapes
        ? { ...entry, key: utf8(terminalText(entry.key)), value: utf8(terminalLines(rawText(entry.value))) }
        : entry,
    );
  });
  const header = { clusterId: 0n, memberId: 0n, revision: query.newest, raftTerm: 0 };
  query.inspection.endProgress();
  printRange((await createPrinter(format, isHex))!, query.flags, { header, kvs, ...totals });
}

async function printYaml(query: Query): Promise<void> {
  const { inspection, flags, request } = query;
  let separator = "";
  for await (const entry of entriesOf(query)) {
    const head = separator + (flags.bool("print-value-only") ? "" : heading(entry));
    inspection.print(
      request.keysOnly
        ? `${terminalText(entry.key)}\n`
        : head + decodedText(disclosed(displayedValue(entry, entry), flags), flags),
    );
    separator = "---\n";
  }
}

async function printJson(query: Query): Promise<void> {
  const { inspection, request, newest } = query;
  let unwritten = `{"header":{"revision":${newest}},"kvs":[`;
  const { count, more } = await visitRange(query, (entry, index) => {
    inspection.print(
      (index === 0 ? unwritten : ",") + jsonLine(entryJson(entry, query.flags, request.keysOnly)!).trimEnd(),
    );
    unwritten = "";
  });
  inspection.print(`${unwritten}],"more":${more},"count":${count}}\n`);
}

/**
 * Prints JSON as kubectl does: one key as its object, and a range as a `List`, streamed item by item. Decoding notes go
 * to stderr.
 */
async function printAsKubectl(query: Query): Promise<void> {
  const { inspection, request } = query;
  const isList = request.rangeEnd.length > 0;
  const emptyList = toJson({ apiVersion: "v1", items: [], kind: "List", metadata: { resourceVersion: "" } });
  const [start, end] = emptyList.split("[]");
  let isFirst = true;
  for await (const entry of entriesOf(query)) {
    const value = disclosed(decodeStored(entry, entry), query.flags);
    for (const note of value.notes) inspection.warn(`${rawText(entry.key)}: ${note}`);
    const text = isPlainJson(value)
      ? `${escapeControls(rawText(entry.value).replaceAll("\r", "").trimEnd())}\n`
      : toJson(valueJson(value));
    inspection.print(isList ? `${isFirst ? `${start}[` : ","}\n${text.trimEnd().replace(/^/gm, "        ")}` : text);
    isFirst = false;
  }
  if (isList) inspection.print(isFirst ? emptyList : `\n    ]${end}`);
}
