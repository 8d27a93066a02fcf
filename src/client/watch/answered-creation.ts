/**
 * Which of the watches that a stream has asked for an answer is about, by the number that it was asked for with. A
 * refusal has the number -1, and etcd's grpc-proxy gives numbers of its own: then it is the oldest, since creations are
 * answered in order.
 */
export function answeredCreation(creating: ReadonlyMap<number, unknown>, watchId: number): number {
  if (creating.has(watchId)) return watchId;
  // Only here: a Map goes through all that were deleted in front of its first key.
  return creating.keys().next().value ?? watchId;
}

/**
 * Creations without an answer that a stream may have beyond the number of its watches: those of watches that were given
 * up.
 */
const ABANDONED_MAX = 1024;

/**
 * Whether the next creation waits for an answer to earlier ones. One that was sent is remembered until then, whereas
 * one that waits is forgotten with its watch: so watches that come and go while the server is silent do not pile up.
 */
export function creationWaits(creating: number, watches: number, takesNumbers: boolean): boolean {
  return takesNumbers ? creating >= watches + ABANDONED_MAX : creating > 0;
}
