/**
 * Opens a new connection to a peer, beside those of Raft. It meets all checks of both sides, also that of this member's
 * source address, and also those of stock etcd.
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { PeerHandshake } from "../../../base/proto/certificate-methods.ts";
import { DialError, type PeerDialer } from "../../../etcd/member/peer/dialer.ts";
import type { DialTls } from "../../../wire/socket/second-opinion.ts";

/** Shorter than doctor's default timeout, so that a frozen peer does not hide the results of the others. */
const TIMEOUT_MS = 2500;

export type DialerOf = (tls: () => DialTls) => PeerDialer;

export async function tryHandshake(
  url: string,
  { tls, dialerOf, clock }: { readonly tls: DialTls; readonly dialerOf: DialerOf; readonly clock: Clock },
): Promise<Pick<PeerHandshake, "outcome" | "reason">> {
  // The verifiers are observed, because a failure does not tell whose certificate was rejected.
  let isAccepted: boolean | undefined;
  const observed: DialTls = {
    ...tls,
    secondOpinion(chain, error) {
      const isTrusted = tls.secondOpinion?.(chain, error) === true;
      isAccepted = isTrusted || tls.rejectUnauthorized === false;
      return isTrusted;
    },
    checkServerIdentity(host, certificate) {
      const error = tls.checkServerIdentity?.(host, certificate);
      isAccepted = error === undefined || tls.rejectUnauthorized === false;
      return error;
    },
  };
  const dialer = dialerOf(() => observed);
  const dialed = dialer.dial({ method: "GET", url: `${url}/version`, headers: {}, body: undefined });
  const timer = clock.setTimer(TIMEOUT_MS, () => dialed.abort("timed out"));
  try {
    await dialed.response;
    return { outcome: "passed", reason: "" };
  } catch (error) {
    const reason = reasonOf(error);
    if (isAccepted === false) return { outcome: "rejects", reason };
    const isRefusal = error instanceof DialError && error.isTlsRefusal && (isAccepted === true || isAlert(error.cause));
    return { outcome: isRefusal ? "rejected" : "unknown", reason };
  } finally {
    timer.cancel();
    dialer.close();
  }
}

/** With TLS 1.2, stock etcd rejects a certificate before the handshake ends. */
function isAlert(cause: unknown): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.code?.startsWith("ERR_SSL_") === true;
}
