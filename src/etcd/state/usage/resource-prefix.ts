/**
 * Maps a key to its "resource": its first two path segments, which for Kubernetes are the storage prefix and the
 * resource type. One more segment is included after an API group (a segment with a dot), after `services`, and after a
 * second segment `registry`.
 *
 *   /registry/pods/default/web             /registry/pods/
 *   /registry/example.com/widgets/ns/a     /registry/example.com/widgets/
 *   /tenant/registry/pods/default/web      /tenant/registry/pods/
 *   app/config                             app/
 *   compact_rev_key                        (empty)
 *
 * If `key-layout.ts` has found a longer storage prefix, that whole prefix counts as the first segment.
 *
 * Keys and prefixes are strings with one character per byte.
 */
import { latin1Bytes } from "../../../base/bytes.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";

/** The maximum length of a resource prefix. It fits the longest API group name plus the longest resource name. */
const PREFIX_BYTES_MAX = 384;
const SLASH = 0x2f;
const DOT = 0x2e;

const KUBERNETES_ROOT = /^(?:(?:\/[^/]{1,253})?\/registry|\/kubernetes\.io|\/openshift\.io)\//;
const EVENTS = /^\/[^/]+\/(?:registry\/)?events\/$/;
const HEARTBEATS = /^\/[^/]+\/(?:registry\/)?(?:master)?leases\/$/;

/**
 * kube-apiserver records its compactions in this key. Its presence shows that the store's clients expect old revisions
 * to be compacted. This server must never write it.
 */
export const COMPACT_REV_KEY = "compact_rev_key";

/**
 * Returns the length of the key's resource prefix. `rootLength` is the length of its storage prefix, if known. Does not
 * allocate.
 */
export function resourcePrefixLength(key: string, rootLength: number = 0): number {
  const limit = Math.min(key.length, rootLength + PREFIX_BYTES_MAX);
  let start = rootLength > 0 ? rootLength : key.charCodeAt(0) === SLASH ? 1 : 0;
  let segments = rootLength > 0 ? 1 : 0;
  let lastSegment = 2;
  let hasDot = false;
  for (let at = start; at < limit; at++) {
    const code = key.charCodeAt(at);
    if (code === DOT) hasDot = true;
    if (code !== SLASH) continue;
    if (++segments > lastSegment) return at + 1;
    if (segments === 2 && at - start === 8 && key.startsWith("registry", start)) lastSegment = 3;
    else if (segments === lastSegment && !hasDot && !(at - start === 8 && key.startsWith("services", start)))
      return at + 1;
    start = at + 1;
    hasDot = false;
  }
  return start;
}

/**
 * Whether every key that starts with this resource prefix belongs to that resource. False for `/registry/`, which has
 * nested resources.
 */
export function isInnermost(prefix: string, rootLength: number): boolean {
  const isShort = prefix.length + 2 <= rootLength + PREFIX_BYTES_MAX;
  return isShort && resourcePrefixLength(`${prefix}x/`, rootLength) === prefix.length;
}

/** Whether a key or prefix lies under one of the usual values of kube-apiserver's `--etcd-prefix`. */
export function isKubernetesPrefix(prefix: string): boolean {
  return KUBERNETES_ROOT.test(prefix);
}

export function isEvents(prefix: string): boolean {
  return EVENTS.test(prefix);
}

/** Whether the prefix holds Kubernetes leases: node heartbeats, leader elections and the API servers' own leases. */
export function isHeartbeats(prefix: string): boolean {
  return HEARTBEATS.test(prefix);
}

/**
 * Formats a prefix so that it is safe in errors, logs and metric labels. Different prefixes produce different texts.
 */
export function prefixText(prefix: string): string {
  return prefix === "" ? "(no prefix)" : terminalText(latin1Bytes(prefix.replaceAll("\\", "\\\\")));
}

/** Hashes the first `length` characters with FNV-1a, truncated to 30 bits so that V8 never boxes the result. */
export function hashOfPrefix(key: string, length: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
