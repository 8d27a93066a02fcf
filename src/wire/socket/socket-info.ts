/** Builds the `ConnectionInfo` (addresses and TLS identity) of an accepted socket. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { joinHostPort } from "../../base/go/go-address.ts";
import { commonName } from "../format/subject-name.ts";
import { withoutMapping } from "./bind-host.ts";
import type { ConnectionInfo } from "./connection-info.ts";
import { peerChain } from "./peer-chain.ts";

export function socketInfo(socket: Socket): ConnectionInfo {
  return {
    remoteAddress: remoteAddressOf(socket),
    localAddress: addressText(socket.localAddress, socket.localPort),
    tls: socket instanceof TLSSocket ? tlsInfo(socket) : undefined,
  };
}

/** Formats the remote address like Go: "127.0.0.1:41234", "[::1]:41234", or "@" for a Unix socket. */
export function remoteAddressOf(socket: Socket): string {
  return addressText(socket.remoteAddress, socket.remotePort);
}

function addressText(address: string | undefined, port: number | undefined): string {
  return address === undefined || port === undefined ? "@" : joinHostPort(withoutMapping(address), port);
}

function tlsInfo(socket: TLSSocket): NonNullable<ConnectionInfo["tls"]> {
  const chain = peerChain(socket);
  let name: string | undefined;
  return {
    // Computed lazily, because it parses the certificate, and only authentication by client certificate needs it.
    get peerCommonName(): string {
      name ??= chain === undefined ? "" : commonName(chain.raw);
      return name;
    },
    authorized: socket.authorized,
    get peerChain() {
      return socket.destroyed ? undefined : chain;
    },
  };
}
