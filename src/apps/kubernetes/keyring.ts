/**
 * The encryption keys of an API server's configuration file (encryption-config.ts).
 *
 * A value is opened by whichever key fits, whatever resources the file lists that key for. So reading needs neither the
 * `--etcd-prefix` nor the value's resource, and works for a backup from before the lists were changed.
 */
import { equalBytes, latin1, utf8 } from "../../base/bytes.ts";
import type { Cipher, CipherInput } from "./ciphers.ts";
import { hasKubernetesHeader } from "./decode.ts";
import type { Encryption } from "./encryption.ts";
import { isCbor } from "./json-cbor.ts";

/** An etcd key with a value as etcd has it. */
export type StoredValue = CipherInput;

export class EncryptionKey implements Encryption {
  readonly provider: string;
  readonly keyName: string;
  readonly #header: Uint8Array;
  readonly #cipher: Cipher;

  constructor({ provider, keyName }: Encryption, cipher: Cipher) {
    this.provider = provider;
    this.keyName = keyName;
    this.#header = utf8(`k8s:enc:${provider}:${keyName}:`);
    this.#cipher = cipher;
  }

  isNamedBy(value: Uint8Array): boolean {
    return equalBytes(value.subarray(0, this.#header.length), this.#header);
  }

  /** Returns undefined unless this key sealed the value. */
  open({ key, value }: StoredValue): Uint8Array | undefined {
    if (!this.isNamedBy(value)) return undefined;
    try {
      const plain = this.#cipher.open({ key, value: value.subarray(this.#header.length) });
      return this.#cipher.isAuthenticated || startsLikeObject(plain) ? plain : undefined;
    } catch {
      return undefined;
    }
  }

  seal(plain: StoredValue): Uint8Array {
    return Buffer.concat([this.#header, this.#cipher.seal(plain)]);
  }
}

/** With a wrong key, 1 in 256 values has valid padding. */
function startsLikeObject(plain: Uint8Array): boolean {
  return hasKubernetesHeader(plain) || isCbor(plain) || /^\{\s*"\w+"/.test(latin1(plain.subarray(0, 64)));
}

/** One item of the file's `resources`. */
export interface ResourceKeys {
  /** Such as `secrets`, `deployments.apps`, `*.apps`, `*.` for the core group, or `*.*`. */
  readonly resources: readonly string[];
  /** In the file's order: the API server writes with the first. `identity` and KMS plugins are undefined. */
  readonly keys: readonly (EncryptionKey | undefined)[];
  readonly writesWithKms: boolean;
}

export interface Opened {
  /** Still compressed, if the API server compressed it. */
  readonly plain: Uint8Array;
  readonly encryptionKey: EncryptionKey;
}

export class Keyring {
  readonly keys: readonly EncryptionKey[];
  readonly #items: readonly ResourceKeys[];

  constructor(items: readonly ResourceKeys[]) {
    this.#items = items;
    this.keys = items.flatMap(({ keys }) => keys.filter((each) => each !== undefined));
  }

  open(stored: StoredValue): Opened | undefined {
    for (const encryptionKey of this.keys) {
      const plain = encryptionKey.open(stored);
      if (plain !== undefined) return { plain, encryptionKey };
    }
    return undefined;
  }

  /** True if the value's header names one of the keys. */
  isNamedBy(value: Uint8Array): boolean {
    return this.keys.some((each) => each.isNamedBy(value));
  }

  /** Returns the keys with which the API server reads a resource. The core group is the empty string. */
  keysOf(resource: Record<"plural" | "group", string>): ResourceKeys["keys"] {
    return this.itemsOf(resource).flatMap(({ keys }) => keys);
  }

  /** Returns the items of the file that apply to a resource. The API server writes as the first says. */
  itemsOf({ plural, group }: Record<"plural" | "group", string>): ResourceKeys[] {
    const exact = group === "" ? [plural, `${plural}.`] : [`${plural}.${group}`];
    for (const names of [exact, [`*.${group}`], ["*.*"]]) {
      const items = this.#items.filter(({ resources }) => resources.some((each) => names.includes(each)));
      if (items.length > 0) return items;
    }
    return [];
  }
}
