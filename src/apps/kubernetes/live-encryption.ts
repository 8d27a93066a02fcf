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

const CLEAR_REASON: string =
  "its resource is encrypted in the cluster, and it would be stored in clear; give --encryption-provider-config with " +
  "the current key, or with a KMS create the object through kubectl";

/** Returns what the file says of a resource, such as `secrets`, `deployments` or `cakes.example.com`. */
export function configuredFor(resource: string): ResourceKeys[] {
  const [plural = "", ...domain] = resource.split(".");
  const group = domain.join(".") || (BUILT_IN_TYPES.find((type) => type.plural === plural)?.group ?? "");
  return currentKeyring().itemsOf({ plural, group });
}

export class LiveEncryption {
  readonly #named = new EncryptionKeys();
  /** For each resource prefix that has live values, the keys that open some of them. */
  readonly #used = new Map<string, Set<EncryptionKey>>();
  /** The resource prefixes that have a live value in clear. */
  readonly #clear = new Set<string>();
  readonly #isSample: boolean;

  /** With `isSample`, only some live values are added, so an encrypted value passes if none of its resource was. */
  constructor({ isSample = false }: { readonly isSample?: boolean } = {}) {
    this.#isSample = isSample;
  }

  /** True if further live values cannot change that a clear value is stored as it is. */
  storesClear({ resource, resourcePrefix }: ObjectKey): boolean {
    return this.#clear.has(resourcePrefix) && configuredFor(resource)[0]?.keys[0] === undefined;
  }

  add(resourcePrefix: string, live: StoredValue): void {
    this.#named.add(resourcePrefix, live.value);
    if (encryptionOf(live.value) === undefined) this.#clear.add(resourcePrefix);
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
    const items = configuredFor(path.resource);
    const configured = items.flatMap(({ keys }) => keys);
    const used = this.#used.get(path.resourcePrefix);
    const usable = used === undefined ? configured : [...configured.filter((each) => each && used.has(each)), ...used];
    const target = usable.find((each) => each !== undefined);
    const encryption = encryptionOf(stored.value);
    if (encryption === undefined) {
      const replacesEncrypted = current !== undefined && encryptionOf(current.value) !== undefined;
      const readsClear = used === undefined ? !items[0]?.writesWithKms : this.#clear.has(path.resourcePrefix);
      if (readsClear && !replacesEncrypted) return (configured[0] && target?.seal(stored)) ?? stored.value;
      // A key that the file lists after a KMS may be one that the API server has dropped.
      return (used === undefined ? undefined : target?.seal(stored)) ?? CLEAR_REASON;
    }
    const plain = currentKeyring().open(stored)?.plain;
    if (plain === undefined) {
      if (this.#named.has(path.resourcePrefix, stored.value)) return stored.value;
    } else if (target !== undefined)
      return target.open(stored) === undefined ? target.seal({ key: stored.key, value: plain }) : stored.value;
    if (this.#isSample && used === undefined) return stored.value;
    const { keyName, provider } = encryption;
    return `no live value of ${path.resource} uses its encryption key ${keyName} (${provider}); listing them could fail. Give --encryption-provider-config with that key and the current one`;
  }
}
