/** How `du` and `top` put keys into groups. Names are text as `rawText()` makes it, so no byte is lost. */
import { rawText } from "../base/text/raw-text.ts";
import { parseObjectKey } from "../kubernetes/object-key.ts";
import { kubernetesRoots } from "./kubernetes-roots.ts";
import type { ScanOptions } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

export const GROUP_BY = ["prefix", "resource", "namespace", "resource,namespace"] as const;

export interface GroupOptions {
  /** Only keys that start with it. Default: all. */
  readonly prefix?: Uint8Array | undefined;
  /** Default: `prefix`. With `resource,namespace`, a name is `RESOURCE/NAMESPACE`. */
  readonly by?: (typeof GROUP_BY)[number] | undefined;
  /** Path segments after the prefix. Default: 1, or 2 without a prefix. */
  readonly depth?: number | undefined;
  /** The API servers' prefixes, each with a final slash. Default: detected. */
  readonly roots?: readonly string[] | undefined;
}

/** From a key to the name of its group. */
export type Grouping = (key: Uint8Array) => string;

const SLASH = 0x2f;

export async function groupingOf(source: Source, options: GroupOptions & ScanOptions): Promise<Grouping> {
  const { by = "prefix" } = options;
  if (by === "prefix") return byPrefix(options);
  const roots = options.roots ?? (await kubernetesRoots(source, options));
  return (key) => {
    const parsed = parseObjectKey(rawText(key), roots);
    if (parsed === undefined) return "(not Kubernetes)";
    const { resource, namespace = "(cluster)" } = parsed;
    return by === "resource" ? resource : by === "namespace" ? namespace : `${resource}/${namespace}`;
  };
}

/** A key with fewer segments counts for the folder that it is in; the name is empty for keys without any. */
export function byPrefix({ prefix, depth = prefix?.length ? 1 : 2 }: GroupOptions): Grouping {
  const start = prefix?.length ?? 0;
  return (key) => {
    let end = key[start] === SLASH ? start + 1 : start;
    for (let level = 0; level < depth; level++) {
      const slash = key.indexOf(SLASH, end);
      if (slash < 0) break;
      end = slash + 1;
    }
    return rawText(key.subarray(0, end));
  };
}
