/** The TLS settings of a server, as its flags give them. */
import type { GoUrl } from "../base/go/go-url.ts";

/** The empty text lets the platform choose. */
export type TlsVersion = "" | "TLS1.2" | "TLS1.3";
export const TLS_VERSIONS: readonly string[] = ["", "TLS1.2", "TLS1.3"] satisfies TlsVersion[];

/** TLS of one kind of listener, and of the connections that the member dials itself. Paths are empty when not given. */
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
