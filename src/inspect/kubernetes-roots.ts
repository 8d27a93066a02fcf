/** Finds the prefixes under which Kubernetes API servers keep their objects. */
import { rawText } from "../base/text/raw-text.ts";
import { DEFAULT_ROOTS } from "../kubernetes/object-key.ts";
import { ALL_KEYS, coveredParts, prefixSpan } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

/** Every cluster has this object, and it cannot be deleted. */
const LANDMARK = "/namespaces/kube-system";

/** The default roots if one of them is in use. Otherwise it scans the keys for other values of `--etcd-prefix`. */
export async function kubernetesRoots(source: Source, options: ScanOptions = {}): Promise<readonly string[]> {
  const { spans, revision } = await source.view(ALL_KEYS, options);
  const read = { ...options, revision, keysOnly: true };
  for (const span of DEFAULT_ROOTS.flatMap((root) => coveredParts(prefixSpan(`${root}namespaces/`), spans))) {
    if ((await source.count(span, read)) > 0) return DEFAULT_ROOTS;
  }
  const roots: string[] = [];
  for await (const entry of scan(source, spans, read)) {
    const key = rawText(entry.key);
    if (key.endsWith(LANDMARK)) roots.push(`${key.slice(0, -LANDMARK.length)}/`);
  }
  return roots.length > 0 ? roots : DEFAULT_ROOTS;
}
