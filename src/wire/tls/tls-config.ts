/** A server's TLS configuration, as set by its flags. */
import type { GoUrl } from "../../base/go/go-url.ts";

/** A TLS protocol version. The empty string selects the default. */
export type TlsVersion = "" | "TLS1.2" | "TLS1.3";
export const TLS_VERSIONS: readonly string[] = ["", "TLS1.2", "TLS1.3"] satisfies TlsVersion[];

/**
 * The TLS configuration of the client or the peer listeners, and of the connections that the member dials. A path is
 * empty if it is not set.
 */
export interface TlsConfig {
  readonly certFile: string;
  readonly keyFile: string;
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  readonly clientCertAuth: boolean;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  readonly autoTls: boolean;
  readonly allowedCNs: readonly string[];
  readonly allowedHostnames: readonly string[];
  readonly skipClientSanVerification: boolean;
}

/** The part of a server's configuration that its TLS set-up reads. */
export interface ServerTlsConfig {
  readonly dataDir: string;
  readonly discoverySrv: string;
  readonly listenPeerUrls: readonly GoUrl[];
  readonly listenClientUrls: readonly GoUrl[];
  readonly listenClientHttpUrls: readonly GoUrl[];
  readonly listenMetricsUrls: readonly GoUrl[];
  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig;
  readonly selfSignedCertValidity: number;
  readonly cipherSuites: readonly string[];
  readonly tlsMinVersion: TlsVersion;
  readonly tlsMaxVersion: TlsVersion;
}
