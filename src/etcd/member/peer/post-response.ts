/** Interprets the response to a posted Raft message (etcd rafthttp/util.go checkPostResponse). */
import { idHex, utf8Text } from "../../../base/bytes.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { DialResponse } from "./dialer.ts";
import { MemberRemovedError, PeerResponseError } from "./peer-error.ts";
import type { LocalPeer } from "./peer-headers.ts";

const BODY_BYTES_MAX = 64 * 1024;
/** At most this many bytes of the peer's error response are logged. */
const REASON_BYTES_MAX = 256;

/**
 * Reads the response. Resolves to an error if the peer rejected the message, and otherwise to undefined. Rejects with
 * DialError.
 */
export async function postFailure(
  response: DialResponse,
  parts: { readonly local: LocalPeer; readonly peerId: bigint; readonly logger: Logger },
): Promise<Error | undefined> {
  const body = await response.body(BODY_BYTES_MAX);
  switch (response.status) {
    case 204:
      return undefined;
    case 403: {
      // DIVERGES: only a 403 whose body reports a removal stops this member. etcd stops on every 403, even one from a
      // proxy, or from another member that has taken over the recipient's URL.
      const reason = utf8Text(body.subarray(0, REASON_BYTES_MAX)).trimEnd();
      if (reason.includes("from removed member")) return new MemberRemovedError();
      return new PeerResponseError(403, `the message was refused: ${reason}`);
    }
    case 412: {
      const reason = utf8Text(body).trimEnd();
      const peer = { "remote-peer-id": idHex(parts.peerId) };
      if (reason === "incompatible version") parts.logger.error("request sent was ignored by peer", peer);
      else if (reason === "cluster ID mismatch")
        parts.logger.error("request sent was ignored due to cluster ID mismatch", {
          ...peer,
          "remote-peer-cluster-id": response.header("x-etcd-cluster-id") ?? "",
          "local-member-cluster-id": idHex(parts.local.clusterId),
        });
      return new PeerResponseError(412, reason);
    }
    default: {
      const detail = utf8Text(body.subarray(0, REASON_BYTES_MAX)).trimEnd();
      const reason = `unexpected http status ${response.status} while posting`;
      return new PeerResponseError(response.status, detail === "" ? reason : `${reason}: ${detail}`);
    }
  }
}
