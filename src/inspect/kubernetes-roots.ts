/** Finds the prefixes under which Kubernetes API servers keep their objects. */
import { rawText } from "../base/text/raw-text.ts";
import { DEFAULT_ROOTS } from "../kubernetes/object-key.ts";
import { ALL_KEYS } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

/** Every cluster has these namespaces, and they cannot be deleted. */
const LANDMARK = "namespaces/kube-system";
const SECOND_LANDMARK = "namespaces/default";
const DEFAULT_NAMESPACES = DEFAULT_ROOTS.map((root) => `${root}namespaces/`);

/**
 * Scans the keys for all values of `--etcd-prefix`: one that is in use says nothing of others. A root comes before
 * those that contain it. The default roots are included if one of them is in use, or nothing else is found.
 */
export async function kubernetesRoots(source: Source, options: ScanOptions = {}): Promise<readonly string[]> {
  const { spans, revision } = await source.view(ALL_KEYS, options);
  const found = new Set<string>();
  const confirmed = new Set<string>();
  for await (const entry of scan(source, spans, { ...options, revision, keysOnly: true })) {
    const key = rawText(entry.key);
    if (key.endsWith(`/${LANDMARK}`)) found.add(key.slice(0, -LANDMARK.length));
    if (key.endsWith(`/${SECOND_LANDMARK}`)) confirmed.add(key.slice(0, -SECOND_LANDMARK.length));
    if (DEFAULT_NAMESPACES.some((prefix) => key.startsWith(prefix))) for (const root of DEFAULT_ROOTS) found.add(root);
  }
  const isNested = (root: string): boolean => [...found].some((outer) => outer !== root && root.startsWith(outer));
  // Below another root, a ConfigMap `kube-system` in a namespace `namespaces` looks like a landmark too.
  const nested = [...found].filter((root) => isNested(root) && confirmed.has(root));
  const roots = [...nested.sort((a, b) => b.length - a.length), ...[...found].filter((root) => !isNested(root))];
  return roots.length > 0 ? roots : DEFAULT_ROOTS;
}
