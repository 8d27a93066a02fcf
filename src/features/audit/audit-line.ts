/** Decides which calls the audit log records, and formats their lines (docs/guide/audit-log.md). */
import { isUtf8 } from "node:buffer";
import { type EtcdErrorName, etcdError } from "../../base/errors/etcd-error.ts";
import { GRPC_CODE_NAMES } from "../../base/errors/grpc-code.ts";
import { truncateForLog } from "../../base/io/logger.ts";
import type { FinishedCall, KeyAccess } from "../../etcd/api/observer/finished-call.ts";

export interface AuditFilter {
  readonly reads: boolean;
  /** The key prefixes to record, with one character per byte. An empty list records all keys. */
  readonly prefixes: readonly string[];
}

const KEYS_MAX = 256;
const KEY_BYTES_MAX = 1024;
const DENIALS: readonly EtcdErrorName[] = [
  "PermissionDenied",
  "AuthFailed",
  "AuthNoPasswordUser",
  "InvalidAuthToken",
  "AuthOldRevision",
  "UserEmpty",
];
/** Denials are recognized by their message, because the lock and election services preserve only an error's message. */
const DENIAL_MESSAGES: ReadonlySet<string> = new Set(DENIALS.map((name) => etcdError(name).message));
/** Matches printable ASCII text that needs no escaping in JSON. */
const PLAIN = /^[ !#-[\]-~]*$/;
/** Characters that JSON allows unescaped, but that can control a terminal or split a line. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Returns the call's line for the audit log, or undefined if the filter excludes the call. */
export function auditLine(call: FinishedCall, filter: AuditFilter, time: string): string | undefined {
  const isDenied = DENIAL_MESSAGES.has(call.error);
  const keys = isDenied ? call.keys : recordedKeys(call, filter);
  if (keys === undefined) return undefined;
  let line = `{"time":"${time}","method":"${call.method}","kind":"${call.kind}"`;
  if (call.user !== "") line += `,"user":${quoted(truncateForLog(call.user))}`;
  if (call.certificate !== "") line += `,"certificate":${quoted(truncateForLog(call.certificate))}`;
  line += `,"address":${quoted(call.address)}`;
  if (call.isGateway) line += ',"gateway":true';
  line += `,"keys":[${keys.length === 1 ? keyJson(keys[0]!) : listed(keys).map(keyJson).join(",")}]`;
  if (keys.length > KEYS_MAX) line += `,"keys_omitted":${keys.length - KEYS_MAX}`;
  if (call.details !== undefined) line += `,"details":${safeJson(call.details)}`;
  if (call.revision !== 0) line += `,"revision":${call.revision}`;
  line += `,"result":"${GRPC_CODE_NAMES[call.code]}"`;
  if (isDenied) line += ',"denied":true';
  if (call.error !== "") line += `,"error":${quoted(truncateForLog(call.error))}`;
  return `${line},"duration_us":${Math.round(call.durationMs * 1000)}}\n`;
}

function recordedKeys({ kind, keys }: FinishedCall, filter: AuditFilter): readonly KeyAccess[] | undefined {
  if (kind === "read" && !filter.reads) return undefined;
  if (kind === "admin" || keys.length === 0 || filter.prefixes.length === 0) return keys;
  const matching = keys.filter((access) => filter.prefixes.some((prefix) => overlaps(access, prefix)));
  return matching.length === 0 ? undefined : matching;
}

function overlaps({ key, rangeEnd }: KeyAccess, prefix: string): boolean {
  return key.startsWith(prefix) || (key < prefix && (rangeEnd === "\0" || rangeEnd > prefix));
}

/** Limits the keys on a line. Written keys go first, so that read keys cannot crowd them out. */
function listed(keys: readonly KeyAccess[]): readonly KeyAccess[] {
  if (keys.length <= KEYS_MAX) return keys;
  const isWrite = ({ op }: KeyAccess): boolean => op === "put" || op === "delete";
  return [...keys.filter(isWrite), ...keys.filter((access) => !isWrite(access))].slice(0, KEYS_MAX);
}

function keyJson({ op, key, rangeEnd }: KeyAccess): string {
  const end = rangeEnd === "" ? "" : `,${bytesField("range_end", rangeEnd)}`;
  const cut = Math.max(key.length, rangeEnd.length) > KEY_BYTES_MAX ? ',"truncated":true' : "";
  return `{"op":"${op}",${bytesField("key", key)}${end}${cut}}`;
}

function bytesField(name: string, key: string): string {
  if (key.length <= KEY_BYTES_MAX && PLAIN.test(key)) return `"${name}":"${key}"`;
  const bytes = Buffer.from(key.slice(0, KEY_BYTES_MAX), "latin1");
  // Use isUtf8(): a strict decoder throws for every binary key, which took a fifth of a put's time
  // (bench/audit-log.ts).
  return isUtf8(bytes) ? `"${name}":${safeJson(bytes.toString())}` : `"${name}_base64":"${bytes.toString("base64")}"`;
}

function quoted(text: string): string {
  return PLAIN.test(text) ? `"${text}"` : safeJson(text);
}

function safeJson(value: unknown): string {
  return JSON.stringify(value).replace(UNSAFE, (unsafe) => `\\u${unsafe.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
