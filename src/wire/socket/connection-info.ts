/** A connection's addresses and TLS identity, as seen by gRPC methods, the HTTP router and authentication. */
export interface ConnectionInfo {
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** A place to keep the meter of the connection's calls. The transport does not use it. */
  meter?: object;
  /** The peer's TLS identity. Undefined on plaintext connections. */
  readonly tls:
    | {
        /** Empty if the peer sent no certificate, or one without a common name. */
        readonly peerCommonName: string;
        readonly authorized: boolean;
        /** The certificates that the peer sent (peer-chain.ts). Undefined without any, and after the close. */
        readonly peerChain?:
          | { readonly raw: Uint8Array; issuers(): readonly { readonly raw: Uint8Array }[] }
          | undefined;
      }
    | undefined;
}

/** Learns of each accepted connection once its protocol is known, and of its end. */
export interface ConnectionObserver {
  onConnect(connection: ConnectionInfo): void;
  onDisconnect(connection: ConnectionInfo): void;
}
