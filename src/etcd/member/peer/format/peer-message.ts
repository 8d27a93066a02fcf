/**
 * Decodes and validates a Raft message from a peer. Also defines the link heartbeat, which keeps a stream alive and
 * never reaches Raft. It is a MsgHeartbeat with `from` and `to` both 0, which no real message has. Its `context`,
 * which etcd ignores, may hold a health report.
 */
import { type Entry, Message, MessageType } from "../../../../base/proto/generated/raft.ts";
import { ProtoError } from "../../../../base/proto/proto-error.ts";

/** The maximum size of a received message in bytes (etcd readBytesLimit). */
export const MESSAGE_BYTES_MAX: number = 512 * 1024 * 1024;
/**
 * The maximum size in bytes of the MsgSnap that precedes the database in a snapshot transfer (etcd snapshotLimitByte).
 */
export const SNAPSHOT_MESSAGE_BYTES_MAX: number = 64 * 1024 * 1024;

export const LINK_HEARTBEAT: Message = Message.create({ type: MessageType.MsgHeartbeat });

export function isLinkHeartbeat(message: Message): boolean {
  return message.type === MessageType.MsgHeartbeat && message.from === 0n && message.to === 0n;
}

export type DecodedMessage =
  { readonly ok: true; readonly message: Message } | { readonly ok: false; readonly reason: string };

/**
 * Decodes a message. Its byte fields are views of the input. Numbers beyond 2^53 are rejected, because our Raft uses
 * doubles.
 */
export function decodePeerMessage(bytes: Uint8Array): DecodedMessage {
  let message: Message;
  try {
    message = Message.decode(bytes);
  } catch (error) {
    if (error instanceof ProtoError) return { ok: false, reason: error.message };
    throw error;
  }
  const { snapshot, responses } = message;
  if (
    !Number.isSafeInteger(message.term) ||
    !Number.isSafeInteger(message.logTerm) ||
    !Number.isSafeInteger(message.index) ||
    !Number.isSafeInteger(message.commit) ||
    !Number.isSafeInteger(message.rejectHint) ||
    !Number.isSafeInteger(snapshot?.metadata?.index ?? 0) ||
    !Number.isSafeInteger(snapshot?.metadata?.term ?? 0) ||
    !message.entries.every(isSafeEntry)
  ) {
    return { ok: false, reason: "a term or index exceeds 2^53" };
  }
  // Only messages to a Raft node's local storage threads carry `responses`, and those are never sent over the network.
  if (responses.length > 0) return { ok: false, reason: "the message carries responses" };
  return { ok: true, message };
}

export function isSafeEntry(entry: Entry): boolean {
  return Number.isSafeInteger(entry.term) && Number.isSafeInteger(entry.index);
}
