/**
 * Hints for errors about exceeded limits. Some errors have the same text whether the client or the server raised them,
 * and only the number shows whose limit was hit.
 */

/** etcdctl's own limits in this run, in bytes. */
export interface ClientLimits {
  readonly sendBytesMax: number;
  readonly receiveBytesMax: number;
}

const RAISE_ON_MEMBERS = "or restart every member with a higher --max-request-bytes (default 1.5 MiB).";
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;
const MEMBER_OVERHEAD_BYTES = 512 << 10;

export function limitHint(reason: string, { sendBytesMax, receiveBytesMax }: ClientLimits): string | undefined {
  if (reason.includes("etcdserver: request is too large"))
    return `the member refused the request for its size. Make it smaller, ${RAISE_ON_MEMBERS} etcdctl's flag of that name does not change this.`;
  if (reason.includes("etcdserver: too many operations in txn request"))
    return (
      "the member allows --max-txn-ops (default 128) comparisons or operations in each branch, nested ones included. " +
      "Split the transaction, or restart every member with a higher value."
    );
  const [, prefix, verb, number] =
    /(grpc: )?(trying to send|received) message .*larger than max (?:\(\d+ vs\. )?(\d+)/.exec(reason) ?? [];
  if (verb === undefined) return undefined;
  const limit = Number(number);
  const size = Number(/\((\d+) vs\./.exec(reason)?.[1] ?? 0);
  // A member's limit is its --max-request-bytes plus 512 KiB. A lower limit that is not etcdctl's own must therefore be
  // a proxy's.
  if (verb === "received" && limit !== receiveBytesMax && limit < MEMBER_OVERHEAD_BYTES)
    return "a grpc-proxy refused the member's response, which exceeds its --max-recv-bytes. Raise that flag, or ask for fewer keys. If the request was a write, it has been applied.";
  if (verb === "received")
    return limit === receiveBytesMax
      ? "etcdctl refused the response, which exceeds its --max-recv-bytes. Raise that flag, or ask for fewer keys. If the request was a write, it has been applied."
      : `the server refused a message above ${limit} bytes. A member allows its --max-request-bytes plus 512 KiB: make the request smaller, ${RAISE_ON_MEMBERS}` +
          // The message exceeds etcdctl's own send limit, so it cannot be the request. It may be a response that a
          // proxy rejected.
          (size > sendBytesMax ? " A grpc-proxy in between limits responses with its --max-recv-bytes." : "");
  if (reason.includes("nothing was written"))
    return "the member refused the write, since its response exceeds the free memory. Delete a smaller range, write without --prev-kv, or read the keys in a request of their own.";
  if (reason.includes("the list does not fit"))
    return "the member refused the read, since it exceeds the free memory. Read a smaller range, unsorted, or one range at a time; ask for a lease without --keys. Or raise the members' memory limit.";
  // On a stream, etcd omits the "grpc: " prefix.
  if (prefix !== undefined || (limit === MESSAGE_BYTES_MAX && limit !== sendBytesMax))
    return (
      `the member did not send the response, which exceeds ${limit === MESSAGE_BYTES_MAX ? "gRPC's 2 GiB" : "what its memory limit allows"}. ` +
      "If the request was a write, it has been applied. Read fewer keys at a time with --limit, or write without --prev-kv."
    );
  return limit === sendBytesMax
    ? "etcdctl did not send the request, which exceeds its own --max-request-bytes (default 2 MiB). Pass a higher value. " +
        "The members have a limit of the same name (default 1.5 MiB), which must allow it too."
    : "a grpc-proxy did not pass the request on, which exceeds its --max-send-bytes. Raise that, and the members' --max-request-bytes.";
}
