/**
 * Copying and decoding of received messages. A message is a view of the receive buffer and is valid only until its
 * handler returns, so it must be copied to be used later.
 */
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { allocateForRequest } from "../../../base/proto/slab.ts";
import { isReassembled } from "../../../wire/grpc/format/envelope.ts";
import { malformedRequest } from "./malformed-message.ts";

/**
 * Returns the message in memory that outlives the handler. Copies share larger allocations (slabs): most messages are
 * small, and allocating an ArrayBuffer for each would cost more than the copying.
 */
export function copied(message: Uint8Array): Uint8Array {
  if (isReassembled(message)) return message;
  const copy = allocateForRequest(message.length);
  copy.set(message);
  return copy;
}

/** Decodes a message. The result holds views of `message`. If decoding fails, fails `call` and returns undefined. */
export function decoded<M>(
  call: { fail(error: EtcdError): void },
  decode: (bytes: Uint8Array) => M,
  message: Uint8Array,
  refusal: (error: unknown) => EtcdError = malformedRequest,
): M | undefined {
  try {
    return decode(message);
  } catch (error) {
    call.fail(refusal(error));
    return undefined;
  }
}
