/** Lenient parsing of the lists of endpoints or URLs that users type. */

/**
 * Trims the items, drops empty ones, and splits at whitespace after a port. Other whitespace is kept, because socket
 * paths may contain it.
 */
export function splitUrlList(items: readonly string[]): string[] {
  return items.flatMap((item) => item.trim().split(/(?<=:\d+\/?)\s+/)).filter((item) => item !== "");
}

/**
 * Returns a client endpoint without the user information and the query of a URL. No dial uses them, and they may hold
 * credentials. Programs drop them when they read an endpoint, so that no later message can show them.
 */
export function bareEndpoint(endpoint: string): string {
  if (/^unixs?:/.test(endpoint)) return endpoint;
  return endpoint.replace(/^([a-z\d]+:\/\/)?.*@/is, "$1").replace(/[?#].*/s, "");
}

/** Splits a comma-separated flag into URLs or `name=URL` pairs, and removes trailing slashes after their ports. */
export function cleanUrlList(text: string): string[] {
  return splitUrlList(text.split(",")).map((item) => item.replace(/(:\d+)\/+$/, "$1"));
}
