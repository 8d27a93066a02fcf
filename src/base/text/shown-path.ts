/** Prints a path that the user gave. Users put other things where a path belongs, and errors go into logs. */
import { bareEndpoint } from "./url-list.ts";

/** Returns the path itself, a URL without its credentials, or a placeholder for a key or certificate. */
export function shownPath(path: string): string {
  if (holdsKey(path)) return "(the contents of a file, instead of its path)";
  return /^[a-z\d]+:\/\//i.test(path) ? bareEndpoint(path) : path;
}

/** True if `text` contains a PEM block, an age key, or PEM in base64 as in a kubeconfig. */
export function holdsKey(text: string): boolean {
  return /-----BEGIN|AGE-SECRET-KEY-|LS0tLS1CRUdJT/.test(text);
}
