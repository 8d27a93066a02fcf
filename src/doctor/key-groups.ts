/**
 * Groups the keys of a resource by folder (for Kubernetes, the namespace), name prefix and Secret type. Counts come
 * from the keys, sizes and types from a sample of the values.
 */
import type { ConfirmedObject } from "../kubernetes/confirmed-object.ts";

export interface SampledKey {
  readonly key: string;
  readonly bytes: number;
  readonly object: ConfirmedObject | undefined;
}

export interface KeyGroup {
  /** All keys of the group start with it. Keys of other groups may too. */
  readonly prefix: string;
  readonly keys: number;
  /** An estimate. */
  readonly bytes: number;
  /** Undefined if the values are not readable Kubernetes objects. */
  readonly object: ConfirmedObject | undefined;
}

export interface ResourceContents {
  /** Largest first. */
  readonly groups: readonly KeyGroup[];
  readonly listedKeys: number;
  /** The resource has further keys. */
  readonly isPartial: boolean;
  /** Sampled Kubernetes values that could not be read, and what the first of them is, such as `encrypted`. */
  readonly unreadable?: { readonly values: number; readonly sampled: number; readonly reason: string } | undefined;
}

/** Counters, hashes, parts of UUIDs, and the suffixes of `generateName`, which have no vowels. */
const GENERATED = /^(?:[0-9a-f]*\d[0-9a-f]*|[0-9a-f]{4,}|[b-df-hj-np-tv-xz2-9]{5,})$/;

/** `web-5d4f8c7b9-x7k2p` gives `web-`, and `sh.helm.release.v1.app.v12` gives `sh.helm.release.v1.app.v`. */
export function namePrefix(name: string): string {
  const parts = name.split(/(?<=[-._:])/);
  while (parts.length > 0 && GENERATED.test(parts.at(-1)!.replace(/[-._:]$/, ""))) parts.pop();
  const rest = parts.join("");
  let end = rest.length;
  while (/\d/.test(rest.charAt(end - 1))) end--;
  return rest.slice(0, end);
}

/** `keys` start with `prefix`, and include the sampled ones. A group without a sample is left out. */
export function keyGroups(prefix: string, keys: readonly string[], samples: readonly SampledKey[]): KeyGroup[] {
  const folderOf = (key: string): string => key.slice(0, key.indexOf("/", prefix.length) + 1) || prefix;
  const stemOf = (key: string): string => folderOf(key) + namePrefix(key.slice(folderOf(key).length).split("/")[0]!);
  const stems = grouped(keys, stemOf);
  // Names that share nothing count together.
  const groupOf = (key: string): string => (stems.get(stemOf(key))!.length > 1 ? stemOf(key) : folderOf(key));
  const members = grouped(keys, groupOf);
  return [...grouped(samples, ({ key }) => groupOf(key))]
    .flatMap(([group, sampled]) => {
      const weight = members.get(group)!.length / sampled.length;
      return [...grouped(sampled, ({ object }) => JSON.stringify(object ?? null)).values()].map((alike) => ({
        prefix: group,
        keys: Math.round(weight * alike.length),
        bytes: Math.round(weight * alike.reduce((sum, { bytes }) => sum + bytes, 0)),
        object: alike[0]!.object,
      }));
    })
    .sort((a, b) => b.bytes - a.bytes);
}

function grouped<T>(items: readonly T[], nameOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const name = nameOf(item);
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name)!.push(item);
  }
  return groups;
}
