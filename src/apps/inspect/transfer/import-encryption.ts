/** Keeps an encrypted object readable when an import gives it another key. */
import { equalBytes } from "../../../base/bytes.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { encryptionOf } from "../../kubernetes/encryption.ts";
import { currentKeyring } from "../../kubernetes/stored-value.ts";
import { lineError } from "./file-text.ts";
import type { KeyRecord } from "./records.ts";

/** Returns a record's value for another key. aesgcm authenticates the key. Throws ToolError. */
export function movedValue(record: KeyRecord, key: Uint8Array): Uint8Array {
  if (encryptionOf(record.value)?.provider !== "aesgcm:v1" || equalBytes(key, record.key)) return record.value;
  const opened = currentKeyring().open(record) ?? currentKeyring().open({ key, value: record.value });
  if (opened !== undefined) return opened.encryptionKey.seal({ key, value: opened.plain });
  throw lineError(
    record.line,
    `${terminalText(record.key)} is encrypted with aesgcm, which ties it to its key`,
  ).withHint("give --encryption-provider-config to encrypt it for the new key.");
}
