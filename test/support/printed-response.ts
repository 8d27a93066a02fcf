/** Responses of the watch hub as text, for its tests. */
import assert from "node:assert/strict";
import { latin1 } from "../../src/base/bytes.ts";
import { ResponseHeader, WatchResponse as WatchResponseMessage } from "../../src/base/proto/generated/rpc.ts";
import {
  responseMessages,
  responseParts,
  responseSize,
  writeResponse,
} from "../../src/etcd/state/watch/response-bytes.ts";
import type { WatchResponse } from "../../src/etcd/state/watch/watch-response.ts";

/** The messages as the generated codec reads them: also shows that the spliced bytes are a WatchResponse. */
export function printedResponse(response: WatchResponse, fragmentBytesMax: number): string[] {
  const header = ResponseHeader.encode({ clusterId: 1n, memberId: 2n, revision: response.headerRevision, raftTerm: 3 });
  const field = new Uint8Array([0x0a, header.length, ...header]);
  const size = responseSize(response, field);
  const framed = new Uint8Array(size + 2).fill(0xee);
  writeResponse(framed, 1, response, field, size);
  assert.deepEqual(framed, new Uint8Array([0xee, ...Buffer.concat(responseParts(response, field)), 0xee]));
  return responseMessages(response, field, fragmentBytesMax).map((parts) => {
    const bytes = Buffer.concat(parts);
    const m = WatchResponseMessage.decode(bytes);
    assert.deepEqual(Buffer.from(WatchResponseMessage.encode(m)), bytes, "canonical encoding");
    const text = [`id=${m.watchId} header=${m.header!.revision}`];
    if (m.created) text.push("created");
    if (m.canceled) text.push("canceled");
    if (m.compactRevision !== 0) text.push(`compacted=${m.compactRevision}`);
    if (m.cancelReason !== "") text.push(`"${m.cancelReason}"`);
    if (m.fragment) text.push("fragment");
    for (const { type, kv, prevKv } of m.events) {
      const k = latin1(kv!.key);
      const v = latin1(kv!.value);
      const prev = prevKv === undefined ? "" : ` (was ${latin1(prevKv.value)}@${prevKv.modRevision})`;
      text.push(
        type === 1
          ? `DELETE ${k}@${kv!.modRevision}${prev}`
          : `PUT ${k}=${v.length > 9 ? `${v.length} bytes` : v}@${kv!.modRevision}${prev}`,
      );
    }
    return text.join(", ");
  });
}
