/** `etcdctl watch --decode`: the ordinary watch with a printer that decodes values. */
import { displayedValue } from "../../../../apps/inspect/value-text.ts";
import { type Event, EventType, type KeyValue } from "../../../../base/proto/generated/kv.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { writeOut } from "../../../print/output.ts";
import { runWatch } from "../key-value/watch.ts";
import { checkDecodesWithKeys, loadEncryptionKeys } from "./encryption-keys.ts";
import { decodedText, disclosed, entryJson, heading } from "./entry-text.ts";
import { outputFormat } from "./inspect-arguments.ts";
import { jsonLine } from "./report-text.ts";

export async function runDecodedWatch(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  checkDecodesWithKeys(flags);
  if (!flags.bool("decode")) return runWatch(invocation);
  await loadEncryptionKeys(flags);
  const isJson = outputFormat(invocation) === "json";
  return runWatch(invocation, {
    watch({ events }) {
      for (const event of events) writeOut(isJson ? eventJson(event, flags) : eventYaml(event, flags));
    },
  });
}

function typeOf({ type }: Event): string {
  return type === EventType.DELETE ? "DELETE" : "PUT";
}

function eventJson(event: Event, flags: FlagSet): string {
  return jsonLine({ type: typeOf(event), kv: entryJson(event.kv, flags), prev_kv: entryJson(event.prevKv, flags) });
}

function eventYaml(event: Event, flags: FlagSet): string {
  const document = (label: string, kv: KeyValue | undefined): string =>
    kv === undefined
      ? ""
      : `---\n${heading(kv, `${label} `)}${kv.version === 0 ? "" : decodedText(disclosed(displayedValue(kv, kv), flags), flags)}`;
  return document("PREVIOUS", event.prevKv) + document(typeOf(event), event.kv);
}
