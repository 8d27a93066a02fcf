/** A port's TLS files, loaded afresh as a restart would load them. A running listener may still use earlier ones. */
import type { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { OwnCertificate, PortCertificates, Verdict } from "../../../base/proto/certificate-methods.ts";
import type { Member } from "../../../etcd/member/member.ts";
import type { DialTls, OfferedChain } from "../../../wire/socket/second-opinion.ts";
import { summaryOf } from "../../../wire/tls/certificate-summary.ts";
import { ChainTrial } from "../../../wire/tls/chain-trial.ts";
import { SecondOpinionPolicy } from "../../../wire/tls/second-opinion-policy.ts";
import { dialTls, listenerTls } from "../../../wire/tls/server-tls.ts";
import { readCertificates } from "../../../wire/tls/shared-authority.ts";
import type { TlsPlatform, TlsSettings } from "../../../wire/tls/tls-settings.ts";
import { trustAnchor } from "../../../wire/tls/trust-anchor.ts";

export type CertificateHost = Pick<Member, "config" | "clock" | "random">;

export class PortFiles {
  readonly description: PortCertificates;
  readonly #host: CertificateHost;
  readonly #authorities: readonly X509Certificate[];
  readonly #trial: ChainTrial | undefined;

  constructor(host: CertificateHost, settings: TlsSettings) {
    const { kind: port, files } = settings;
    this.#host = host;
    this.#authorities = certificatesIn(files.trustedCaFile);
    try {
      this.#trial = new ChainTrial(listenerTls(settings, quietPlatform(host), false)!);
    } catch (error) {
      this.description = { port, loadError: reasonOf(error), own: [], authorities: [] };
      return;
    }
    const own = Object.entries(ownFiles(host, settings)).flatMap(([use, path]): OwnCertificate[] => {
      const chain = certificatesIn(path);
      if (chain.length === 0) return [];
      const encoded = chain.map(({ raw }) => raw.toString("base64"));
      return [{ ...summaryOf(chain[0]!), use: use as OwnCertificate["use"], chain: encoded }];
    });
    this.description = { port, own, authorities: this.#authorities.map(summaryOf) };
  }

  get isLoaded(): boolean {
    return this.#trial !== undefined;
  }

  anchorOf(chain: OfferedChain): string | undefined {
    return trustAnchor(chain, this.#authorities, this.#host.clock.wallNow())?.fingerprint256;
  }

  /** Judges a client's chain. The files must have loaded. */
  async verdict(chain: OfferedChain): Promise<Verdict> {
    return { anchor: this.anchorOf(chain), rejection: await this.#trial!.rejection(chain) };
  }
}

/** Returns the options with which the member would dial its peers after a restart, or undefined if it would fail. */
export function freshDialTls(host: CertificateHost, settings: TlsSettings): DialTls | undefined {
  try {
    // Only a first start expects the name of the discovery domain.
    return dialTls({ ...settings, serverName: "" }, quietPlatform(host))();
  } catch {
    return undefined;
  }
}

/** Returns the paths of the certificates that the member presents. A standby's join certificate is for its source. */
function ownFiles(
  { config }: CertificateHost,
  { kind, files }: TlsSettings,
): Partial<Record<OwnCertificate["use"], string>> {
  if (kind === "peer") return { server: files.certFile, client: files.clientCertFile || files.certFile };
  return { server: files.certFile, join: config.follow.length === 0 ? config.joinCert : "" };
}

export function certificatesIn(path: string): X509Certificate[] {
  return readCertificates(path, (each) => readFileSync(each));
}

export function chainOf([raw, ...issuers]: readonly Uint8Array[]): OfferedChain {
  return { raw: raw!, issuers: () => issuers.map((each) => ({ raw: each })) };
}

/** A trial is no handshake, so it neither logs nor counts. */
function quietPlatform({ config, clock, random }: CertificateHost): TlsPlatform {
  const secondOpinions = new SecondOpinionPolicy(config.tlsSecondOpinion, SILENT_LOGGER);
  return { clock, random, logger: SILENT_LOGGER, secondOpinions };
}
