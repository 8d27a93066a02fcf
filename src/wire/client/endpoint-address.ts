/**
 * Parses a client endpoint into the address to dial and a TLS mode (forbidden, required, or as configured). Used by all
 * code that dials a member's client port.
 * Source of behaviour: client/v3/internal/endpoint, client/v3/client.go (credentialsForEndpoint).
 */

export interface EndpointAddress {
  /** The address to dial. Undefined if the endpoint is not a valid address. */
  readonly target: { readonly host: string; readonly port: number } | { readonly socketPath: string } | undefined;
  readonly authority: string;
  readonly tls: "never" | "always" | "when configured";
}

/**
 * Parses `host:port`, `http://host:port`, `https://host:port`, `unix:path`, `unix://path` and `unixs:...`. Other parts
 * of a URL are ignored. Without `portDefault`, a host must have a port.
 */
export function endpointAddress(endpoint: string, portDefault?: number): EndpointAddress {
  const unix = /^(unixs?):(?:\/\/)?(.*)$/.exec(endpoint);
  if (unix !== null) {
    const tls = unix[1] === "unixs" ? "always" : "when configured";
    return { target: { socketPath: unix[2]! }, authority: "localhost", tls };
  }
  const url = /^(https?):\/\/(?:[^/?#]*@)?([^/?#]*)/i.exec(endpoint);
  // In a URL the "%" before the zone of an IPv6 address is escaped (RFC 6874).
  const authority = url === null ? endpoint.replace(/(:\d+)\/+$/, "$1") : url[2]!.replace("%25", "%");
  const tls = url === null ? "when configured" : url[1]!.toLowerCase() === "https" ? "always" : "never";
  return { target: hostPort(authority, portDefault), authority, tls };
}

function hostPort(text: string, portDefault: number | undefined): { host: string; port: number } | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:/[\]]*))(?::(\d+))?$/.exec(text);
  if (match === null || text === "") return undefined;
  const port = match[3] === undefined ? portDefault : Number(match[3]);
  if (port === undefined || port > 65535) return undefined;
  const host = match[1] ?? match[2]!;
  return { host: host === "" ? "127.0.0.1" : host, port };
}
