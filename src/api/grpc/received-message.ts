/** Messages are views of a receive buffer, valid until their handler returns: what has to last is copied. */
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import { isGathered } from "../../codec/grpc/envelope.ts";
import { allocateForRequest } from "../../proto/slab.ts";
import { malformedRequest } from "./malformed-message.ts";

/**
 * A copy from a slab: most messages are small, and an ArrayBuffer of its own for each would cost more than the copy.
 */
export function copied(message: Uint8Array): Uint8Array {
  if (isGathered(message)) return message;
  const copy = allocateForRequest(message.length);
  copy.set(message);
  return copy;
}

/** What is decoded has views of the message. Undefined when the call, or the stream that serves it, has been failed. */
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
