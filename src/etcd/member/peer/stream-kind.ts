/**
 * The two kinds of Raft stream between peers: one for MsgApp, and one for all other messages (etcd rafthttp/stream.go).
 */
import { MessageStreamDecoder, MessageStreamEncoder } from "./format/message-stream.ts";
import { MsgAppStreamDecoder, MsgAppStreamEncoder } from "./format/msgapp-stream.ts";
import type { StreamDecoder, StreamEncoder } from "./format/stream-codec.ts";

export interface StreamKind {
  /** The stream's name in logs. */
  readonly name: string;
  /** The endpoint's path, to which the dialing member appends its ID. */
  readonly path: string;
  createEncoder(): StreamEncoder;
  createDecoder(local: bigint, remote: bigint): StreamDecoder;
}

export const MSGAPP_STREAM: StreamKind = {
  name: "stream MsgApp v2",
  path: "/raft/stream/msgapp",
  createEncoder: () => new MsgAppStreamEncoder(),
  createDecoder: (local, remote) => new MsgAppStreamDecoder(local, remote),
};

export const MESSAGE_STREAM: StreamKind = {
  name: "stream Message",
  path: "/raft/stream/message",
  createEncoder: () => new MessageStreamEncoder(),
  createDecoder: () => new MessageStreamDecoder(),
};
