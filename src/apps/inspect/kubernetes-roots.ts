/** Finds the prefixes under which Kubernetes API servers keep their objects. */
import { prefixRangeEnd } from "../../base/bytes.ts";
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import { DEFAULT_ROOTS, parseObjectKey } from "../kubernetes/object-key.ts";
import { BUILT_IN_TYPES } from "../kubernetes/resource-types.ts";
import { ALL_KEYS, coveredParts, type KeySpan } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

/**
 * A prefix is recognized by these two namespace keys. Every Kubernetes cluster has both, and they cannot be deleted.
 */
const KUBE_SYSTEM_KEY = "namespaces/kube-system";
const DEFAULT_NAMESPACE_KEY = "namespaces/default";
const DEFAULT_NAMESPACES = DEFAULT_ROOTS.map((root) => `${root}namespaces/`);
const SKIPPABLE_PATHS: ReadonlySet<string> = new Set(
  BUILT_IN_TYPES.map(({ path }) => `${path}/`).filter((path) => path !== "namespaces/"),
);
/** A new request costs more than reading a few keys, so the scan looks for a chance to skip only this often. */
const KEYS_BEFORE_SKIP = 1000;

/**
 * Returns the roots: the `--etcd-prefix` values of all API servers. All keys are scanned, except those of large
 * built-in resources, because several Kubernetes clusters may share one etcd. A nested root comes before the roots that
 * contain it. The default roots are included if one of them is in use, or if no other root is found.
 */
export async function kubernetesRoots(source: Source, options: ScanOptions = {}): Promise<readonly string[]> {
  const { spans, revision } = await source.view(ALL_KEYS, options);
  const found = new Set<string>();
  const confirmed = new Set<string>();
  for await (const key of possibleMarkers(source, spans, { ...options, revision }, found)) {
    if (key.endsWith(`/${KUBE_SYSTEM_KEY}`)) found.add(key.slice(0, -KUBE_SYSTEM_KEY.length));
    if (key.endsWith(`/${DEFAULT_NAMESPACE_KEY}`)) confirmed.add(key.slice(0, -DEFAULT_NAMESPACE_KEY.length));
    if (DEFAULT_NAMESPACES.some((prefix) => key.startsWith(prefix))) for (const root of DEFAULT_ROOTS) found.add(root);
  }
  const isNested = (root: string): boolean => [...found].some((outer) => outer !== root && root.startsWith(outer));
  // A nested root needs both namespace keys. One alone could be a ConfigMap `kube-system` in a namespace called
  // `namespaces`.
  const nested = [...found].filter((root) => isNested(root) && confirmed.has(root));
  const roots = [...nested.sort((a, b) => b.length - a.length), ...[...found].filter((root) => !isNested(root))];
  return roots.length > 0 ? roots : DEFAULT_ROOTS;
}

/** Yields the keys, but only the first ones of a built-in resource under a known root. `found` may grow meanwhile. */
async function* possibleMarkers(
  source: Source,
  spans: readonly KeySpan[],
  options: ScanOptions,
  found: ReadonlySet<string>,
): AsyncIterable<string> {
  let count = 0;
  for (let rest = spans; rest.length > 0;) {
    const unread = rest;
    rest = [];
    for await (const entry of scan(source, unread, { ...options, keysOnly: true })) {
      const key = rawText(entry.key);
      yield key;
      if (++count % KEYS_BEFORE_SKIP !== 0) continue;
      const parsed = parseObjectKey(key, [...DEFAULT_ROOTS, ...found]);
      if (parsed === undefined || !SKIPPABLE_PATHS.has(parsed.resourcePrefix.slice(parsed.root.length))) continue;
      rest = coveredParts({ from: prefixRangeEnd(rawBytes(parsed.resourcePrefix)) }, unread);
      break;
    }
  }
}
