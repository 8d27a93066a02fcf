/**
 * Groups the keys of a resource (a key prefix, such as that of all Pods) by folder (for Kubernetes, the namespace),
 * name prefix and Secret type. Counts come from the keys, sizes and types from a sample of the values.
 */
import type { ConfirmedObject } from "../kubernetes/confirmed-object.ts";

export interface SampledKey {
  readonly key: string;
  readonly bytes: number;
  readonly object: ConfirmedObject | undefined;
}

export interface KeyGroup {
  /** A prefix of all keys in the group. Keys of other groups may start with it too. */
  readonly prefix: string;
  readonly keys: number;
  /** The group's size, estimated from the sampled values. */
  readonly bytes: number;
  /** The kind of object that the group holds. Undefined if the values are not readable Kubernetes objects. */
  readonly object: ConfirmedObject | undefined;
}

export interface ResourceContents {
  /** The key groups, largest first. */
  readonly groups: readonly KeyGroup[];
  readonly listedKeys: number;
  /** True if the resource has more keys than were listed. */
  readonly isPartial: boolean;
  /** How many sampled Kubernetes values could not be decoded, and the reason for the first one, such as `encrypted`. */
  readonly unreadable?: { readonly values: number; readonly sampled: number; readonly reason: string } | undefined;
}

/**
 * Matches generated parts of a name: counters, hashes, parts of UUIDs, and `generateName` suffixes, which have no
 * vowels.
 */
const GENERATED = /^(?:[0-9a-f]*\d[0-9a-f]*|[0-9a-f]{4,}|[b-df-hj-np-tv-xz2-9]{5,})$/;

/**
 * Strips the generated suffix from a name: `web-5d4f8c7b9-x7k2p` becomes `web-`, and `sh.helm.release.v1.app.v12`
 * becomes `sh.helm.release.v1.app.v`.
 */
export function namePrefix(name: string): string {
  const parts = name.split(/(?<=[-._:])/);
  while (parts.length > 0 && GENERATED.test(parts.at(-1)!.replace(/[-._:]$/, ""))) parts.pop();
  const rest = parts.join("");
  let end = rest.length;
  while (/\d/.test(rest.charAt(end - 1))) end--;
  return rest.slice(0, end);
}

/**
 * Groups `keys`, which must all start with `prefix` and include the sampled keys. A group without a sample is omitted.
 */
export function keyGroups(prefix: string, keys: readonly string[], samples: readonly SampledKey[]): KeyGroup[] {
  const folderOf = (key: string): string => key.slice(0, key.indexOf("/", prefix.length) + 1) || prefix;
  const stemOf = (key: string): string => folderOf(key) + namePrefix(key.slice(folderOf(key).length).split("/")[0]!);
  const stems = grouped(keys, stemOf);
  // A key whose name prefix no other key shares would be a group of one. Such keys are counted together in one group
  // for their folder.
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
