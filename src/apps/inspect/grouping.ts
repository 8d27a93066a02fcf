/**
 * Groups keys for `du` and `top`. Group names are encoded with `rawText()`, which preserves bytes that are not valid
 * UTF-8.
 */
import { rawText } from "../../base/text/raw-text.ts";
import { parseObjectKey } from "../kubernetes/object-key.ts";
import { kubernetesRoots } from "./kubernetes-roots.ts";
import type { ScanOptions } from "./source/scan.ts";
import type { Source } from "./source/source.ts";

export const GROUP_BY = ["prefix", "resource", "namespace", "resource,namespace"] as const;

export interface GroupOptions {
  /** Includes only keys with this prefix. Default: all keys. */
  readonly prefix?: Uint8Array | undefined;
  /** What to group by. Default: `prefix`. With `resource,namespace`, a group's name is `RESOURCE/NAMESPACE`. */
  readonly by?: (typeof GROUP_BY)[number] | undefined;
  /** How many path segments after the prefix form a group's name. Default: 1, or 2 without a prefix. */
  readonly depth?: number | undefined;
  /** The key prefixes of the Kubernetes API servers, each with a trailing slash. Default: detected from the keys. */
  readonly roots?: readonly string[] | undefined;
}

/** Maps a key to the name of its group. */
export type Grouping = (key: Uint8Array) => string;

export const NOT_KUBERNETES = "(not Kubernetes)";
const SLASH = 0x2f;

export async function groupingOf(source: Source, options: GroupOptions & ScanOptions): Promise<Grouping> {
  const { by = "prefix" } = options;
  if (by === "prefix") return byPrefix(options);
  const roots = options.roots ?? (await kubernetesRoots(source, options));
  return (key) => {
    const parsed = parseObjectKey(rawText(key), roots);
    if (parsed === undefined) return NOT_KUBERNETES;
    const { resource, namespace = "(cluster)" } = parsed;
    return by === "resource" ? resource : by === "namespace" ? namespace : `${resource}/${namespace}`;
  };
}

/**
 * Groups keys by their leading path segments. A key with fewer than `depth` segments belongs to the folder that
 * contains it. The group name is empty for keys outside any folder.
 */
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
