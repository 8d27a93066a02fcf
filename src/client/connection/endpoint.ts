/**
 * Endpoints as clients of etcd write them: `127.0.0.1:2379`, `http://host:2379`, `https://host:2379`,
 * `unix:///run/etcd.sock`, `unixs://...` (TLS over a socket file).
 */
import { withBracketHint } from "../../base/go/url-brackets.ts";
import { endpointAddress } from "../../net/transport/client/endpoint-address.ts";

/** Where to connect to. */
export interface Endpoint {
  /** As it was written. */
  readonly text: string;
  readonly address: { readonly host: string; readonly port: number } | { readonly socketPath: string };
  readonly tls: boolean;
}

const PORT_DEFAULT = 2379;

/** Throws a TypeError for text that is no endpoint. `tlsGiven`: TLS everywhere but at `http://`. */
export function parseEndpoint(text: string, tlsGiven: boolean): Endpoint {
  const { target, tls } = endpointAddress(text, PORT_DEFAULT);
  if (target === undefined || ("socketPath" in target && target.socketPath === ""))
    throw new TypeError(withBracketHint(`not an endpoint: ${JSON.stringify(text)}`, { text }));
  return { text, address: target, tls: tls === "when configured" ? tlsGiven : tls === "always" };
}
