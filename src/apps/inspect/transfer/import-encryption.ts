/** Keeps imported Kubernetes objects encrypted, and readable for the API server. */
import { equalBytes } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { confirmedObject } from "../../kubernetes/confirmed-object.ts";
import { encryptionOf } from "../../kubernetes/encryption.ts";
import type { StoredValue } from "../../kubernetes/keyring.ts";
import { CLEAR_REASON, configuredKeys } from "../../kubernetes/live-encryption.ts";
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

/** Returns the bytes to store. They get the encryption key of the value that they replace. Throws ToolError. */
export function importedValue(record: StoredValue, current: StoredValue | undefined): Uint8Array {
  const keyring = currentKeyring();
  const currentKey = current && keyring.open(current)?.encryptionKey;
  if (encryptionOf(record.value) !== undefined) {
    const opened = currentKey && keyring.open(record);
    if (!opened || opened.encryptionKey === currentKey) return record.value;
    return currentKey.seal({ key: record.key, value: opened.plain });
  }
  if (currentKey !== undefined) return currentKey.seal(record);
  if (current !== undefined && encryptionOf(current.value) !== undefined)
    throw new ToolError(`cannot import ${terminalText(record.key)}: ${CLEAR_REASON}`);
  const object = keyring.keys.length > 0 ? confirmedObject(rawText(record.key), record.value) : undefined;
  return (object && configuredKeys(object.resource)[0]?.seal(record)) ?? record.value;
}
