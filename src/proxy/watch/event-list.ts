/**
 * The events of a WatchResponse as bytes, apart from its head: a message is both one after the other, since events are
 * its last field and protobuf's messages may be put together of parts.
 */
import { ownBytes } from "../../base/bytes.ts";
import type { Event } from "../../proto/generated/kv.ts";
import { WatchResponse } from "../../proto/generated/rpc.ts";

/** Not in a slab: they may wait for a slow client. */
export function encodedEvents(events: readonly Event[], withPrevious: boolean): Uint8Array {
  const wanted = withPrevious ? events : events.map(({ type, kv }) => ({ type, kv }));
  return ownBytes(WatchResponse.encode({ events: wanted }));
}
