/**
 * Parses endpoints in the forms that etcd clients accept: `127.0.0.1:2379`, `http://host:2379`, `https://host:2379`,
 * `unix:///run/etcd.sock`, `unixs://...` (TLS over a Unix socket).
 */
import { withBracketHint } from "../../base/go/url-brackets.ts";
import { bareEndpoint } from "../../base/text/url-list.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";

/** A parsed endpoint. */
export interface Endpoint {
  /** The endpoint as the user wrote it, without the user information and the query of a URL. */
  readonly text: string;
  readonly address: { readonly host: string; readonly port: number } | { readonly socketPath: string };
  readonly tls: boolean;
}

const PORT_DEFAULT = 2379;

/** Throws a TypeError for an invalid endpoint. If `tlsGiven` is true, every endpoint except `http://` uses TLS. */
export function parseEndpoint(given: string, tlsGiven: boolean): Endpoint {
  const text = bareEndpoint(given);
  const { target, tls } = endpointAddress(text, PORT_DEFAULT);
  if (target === undefined || ("socketPath" in target && target.socketPath === ""))
    throw new TypeError(withBracketHint(`not an endpoint: ${JSON.stringify(text)}`, { text }));
  return { text, address: target, tls: tls === "when configured" ? tlsGiven : tls === "always" };
}
