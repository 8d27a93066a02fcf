/** Finds the prefixes under which Kubernetes API servers keep their objects. */
import { rawText } from "../base/text/raw-text.ts";
import { DEFAULT_ROOTS } from "../kubernetes/object-key.ts";
import { ALL_KEYS } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

/**
 * A prefix is recognized by these two namespace keys. Every Kubernetes cluster has both, and they cannot be deleted.
 */
const KUBE_SYSTEM_KEY = "namespaces/kube-system";
const DEFAULT_NAMESPACE_KEY = "namespaces/default";
const DEFAULT_NAMESPACES = DEFAULT_ROOTS.map((root) => `${root}namespaces/`);

/**
 * Returns the roots: the `--etcd-prefix` values of all API servers. All keys are scanned, because several Kubernetes
 * clusters may share one etcd. A nested root comes before the roots that contain it. The default roots are included if
 * one of them is in use, or if no other root is found.
 */
export async function kubernetesRoots(source: Source, options: ScanOptions = {}): Promise<readonly string[]> {
  const { spans, revision } = await source.view(ALL_KEYS, options);
  const found = new Set<string>();
  const confirmed = new Set<string>();
  for await (const entry of scan(source, spans, { ...options, revision, keysOnly: true })) {
    const key = rawText(entry.key);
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
