/** Parses a protobuf message from JSON in one synchronous call. */

import { readJsonMessage } from "../../src/base/proto/json-reader.ts";
import type { MessageCodec } from "../../src/base/proto/message-codec.ts";

export function messageFromJson<M extends object>(codec: MessageCodec<M>, json: Uint8Array): M {
  const reading = readJsonMessage(codec, json);
  for (;;) {
    const { done, value } = reading.next();
    if (done) return value;
  }
}
