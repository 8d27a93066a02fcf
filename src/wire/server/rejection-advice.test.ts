import assert from "node:assert/strict";
import { test } from "node:test";
import { hostMismatch } from "../socket/certificate-names.ts";
import { CLOSED_DURING_HANDSHAKE, tlsErrorText } from "../socket/tls-error-text.ts";
import { rejectionStep } from "./rejection-advice.ts";

const text = (code: string): string => tlsErrorText(Object.assign(new Error(code), { code }));

test("the advice for a rejected connection names the flags of its own listener", () => {
  const cases: [error: string, client: RegExp, peer: RegExp][] = [
    [text("ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE"), /--cert and --key/, /--peer-cert-file/],
    [text("UNABLE_TO_VERIFY_LEAF_SIGNATURE"), / --trusted-ca-file/, /--peer-trusted-ca-file/],
    [text("INVALID_PURPOSE"), /clientAuth/, /--peer-client-cert-file/],
    [text("CERT_HAS_EXPIRED"), /client's certificate.*clock/, /peer's certificate.*clock/],
    [text("ERR_SSL_HTTP_REQUEST"), /https:\/\/ in its endpoints/, /--listen-peer-urls/],
    [text("ERR_SSL_NO_SHARED_CIPHER"), /--cipher-suites.* --key-file/, /--cipher-suites.*--peer-key-file/],
    [text("ERR_SSL_UNSUPPORTED_PROTOCOL"), /--tls-min-version/, /--tls-min-version/],
    [text("ERR_SSL_TLSV1_ALERT_UNKNOWN_CA"), /rejects this member's --cert-file/, /member's --peer-cert-file/],
    ["client certificate authentication failed", /--client-cert-allowed-hostname/, /--peer-cert-allowed-cn/],
    ["transport: certificate serial 1f revoked", /--client-crl-file/, /--peer-crl-file/],
    [
      hostMismatch({ dnsNames: [], ipAddresses: ["10.0.0.1"] }, "10.0.0.2"),
      /--listen-metrics-urls/,
      /SetMemberLocalAddr.*NAT.*--peer-skip-client-san-verification.*from anywhere/,
    ],
  ];
  for (const [error, client, peer] of cases) {
    assert.match(rejectionStep(error, "client") ?? "", client, error);
    assert.match(rejectionStep(error, "peer") ?? "", peer, error);
  }
  assert.match(rejectionStep(CLOSED_DURING_HANDSHAKE, "peer") ?? "", /probably/);
  assert.equal(rejectionStep("read ECONNRESET", "peer"), undefined);
});
