/**
 * Decides how a value must be encrypted when it is written back. One value that the API server cannot decrypt breaks
 * every list of its resource, and the configuration file may be older or newer than the API server's. So the evidence
 * is which keys the resource's live values use.
 */
import { EncryptionKeys, encryptionOf } from "./encryption.ts";
import type { EncryptionKey, ResourceKeys, StoredValue } from "./keyring.ts";
import type { ObjectKey } from "./object-key.ts";
import { BUILT_IN_TYPES } from "./resource-types.ts";
import { currentKeyring } from "./stored-value.ts";

export const CLEAR_REASON: string =
  "it is encrypted in the cluster, and would be stored in clear; give --encryption-provider-config with its key";

/** Returns the keys that the file lists for a resource, such as `secrets`, `deployments` or `cakes.example.com`. */
export function configuredKeys(resource: string): ResourceKeys["keys"] {
  const [plural = "", ...domain] = resource.split(".");
  const group = domain.join(".") || (BUILT_IN_TYPES.find((type) => type.plural === plural)?.group ?? "");
  return currentKeyring().keysOf({ plural, group });
}

export class LiveEncryption {
  readonly #named = new EncryptionKeys();
  /** For each resource prefix that has live values, the keys that open some of them. */
  readonly #used = new Map<string, Set<EncryptionKey>>();

  add(resourcePrefix: string, live: StoredValue): void {
    this.#named.add(resourcePrefix, live.value);
    const used = this.#used.getOrInsertComputed(resourcePrefix, () => new Set());
    if (used.values().some((each) => each.isNamedBy(live.value))) return;
    for (const each of currentKeyring().keys) if (each.open(live) !== undefined) used.add(each);
  }

  /**
   * Returns the bytes to store, or the reason why there are none. They get the file's first key that is in use, which
   * moves them off a retired key. `current` is the live value that they replace.
   */
  storable(
    stored: StoredValue,
    { path, current }: { path: ObjectKey; current?: StoredValue | undefined },
  ): Uint8Array | string {
    const configured = configuredKeys(path.resource);
    const used = this.#used.get(path.resourcePrefix);
    const usable = used === undefined ? configured : [...configured.filter((each) => each && used.has(each)), ...used];
    const target = usable.find((each) => each !== undefined);
    const encryption = encryptionOf(stored.value);
    if (encryption === undefined) {
      const replacesEncrypted = current !== undefined && encryptionOf(current.value) !== undefined;
      if (replacesEncrypted) return target?.seal(stored) ?? CLEAR_REASON;
      return (configured[0] && target?.seal(stored)) ?? stored.value;
    }
    const plain = currentKeyring().open(stored)?.plain;
    if (plain === undefined) {
      if (this.#named.has(path.resourcePrefix, stored.value)) return stored.value;
    } else if (target !== undefined)
      return target.open(stored) === undefined ? target.seal({ key: stored.key, value: plain }) : stored.value;
    const { keyName, provider } = encryption;
    return `no live value of ${path.resource} uses its encryption key ${keyName} (${provider}); listing them could fail. Give --encryption-provider-config with that key and the current one`;
  }
}
