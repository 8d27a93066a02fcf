/**
 * Controls the "second opinion": whether a server trusts certificate chains that OpenSSL rejects but Go accepts (ADR
 * 0048). It also logs and counts such chains.
 */
import { createHash } from "node:crypto";
import type { Logger } from "../../base/io/logger.ts";
import { commonName } from "../format/subject-name.ts";
import type { SecondOpinion } from "../socket/second-opinion.ts";

const LOGGED_CERTIFICATES_MAX = 1000;

export class SecondOpinionPolicy {
  /** The number of handshakes whose chain only the second opinion trusted. Undefined while no CA file is in use. */
  accepted: number | undefined;
  readonly #isEnabled: boolean;
  readonly #logger: Logger;
  /**
   * The fingerprints of the certificates already logged, so that each is logged once however often its client connects.
   */
  readonly #logged = new Set<string>();

  constructor(isEnabled: boolean, logger: Logger) {
    this.#isEnabled = isEnabled;
    this.#logger = logger;
  }

  /**
   * Wraps the verifier `opinion`, so that the chains that it accepts are counted and logged. Returns undefined if
   * second opinions are disabled.
   */
  apply(opinion: SecondOpinion): SecondOpinion | undefined {
    this.accepted ??= 0;
    if (!this.#isEnabled) return undefined;
    return (chain, opensslError = "") => {
      const isTrusted = opinion(chain);
      if (isTrusted) this.#record(chain.raw, opensslError);
      return isTrusted;
    };
  }

  #record(certificate: Uint8Array, opensslError: string): void {
    this.accepted = (this.accepted ?? 0) + 1;
    const fingerprint = createHash("sha256").update(certificate).digest("hex");
    if (this.#logged.has(fingerprint)) return;
    if (this.#logged.size === LOGGED_CERTIFICATES_MAX) this.#logged.clear();
    this.#logged.add(fingerprint);
    this.#logger.warn("trusted a certificate chain that OpenSSL rejects and etcd accepts", {
      "common-name": commonName(certificate),
      "sha256-fingerprint": fingerprint,
      "openssl-error": opensslError,
      hint: "reissue the certificate; --tls-second-opinion=false rejects such chains",
    });
  }
}

export interface WithSecondOpinionPolicy {
  /** The policy that enables and records second opinions. Without one, as in etcdctl, they are on and not recorded. */
  readonly secondOpinions?: SecondOpinionPolicy | undefined;
}
