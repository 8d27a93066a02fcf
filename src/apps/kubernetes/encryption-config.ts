/**
 * Makes a keyring of the API server's EncryptionConfiguration. An error names a place in the file and quotes none of
 * its text, because a misplaced secret could be anywhere.
 */
import { ToolError } from "../../base/errors/tool-error.ts";
import { isJsonObject } from "../../base/text/big-json.ts";
import { PROVIDERS } from "./ciphers.ts";
import { type Document, listAt, textAt, valueAt } from "./document.ts";
import { EncryptionKey, Keyring, type ResourceKeys } from "./keyring.ts";

/** The providers that have no key in the file. */
const KEYLESS: readonly string[] = ["identity", "kms"];

/** Rejects with ToolError. */
export async function keyringOf(config: Document | undefined): Promise<Keyring> {
  // The API server still reads the kind's first name, which Talos writes.
  if (!["EncryptionConfiguration", "EncryptionConfig"].includes(textAt(config, "kind")))
    throw new ToolError("its kind is not EncryptionConfiguration");
  const items: ResourceKeys[] = [];
  for (const [item, at] of itemsOf(config, "resources")) {
    const resources = itemsOf(item, "resources", at).map(([name, place]) => {
      if (typeof name !== "string") throw new ToolError(`${place} is not the name of a resource`);
      return name;
    });
    const keys: (EncryptionKey | undefined)[] = [];
    for (const [provider, place] of itemsOf(item, "providers", at)) keys.push(...(await keysOf(provider, place)));
    items.push({ resources, keys, writesWithKms: isJsonObject(valueAt(listAt(item, "providers")[0], "kms")) });
  }
  return new Keyring(items);
}

/** Returns the items of a required list, each with its place. */
function itemsOf(parent: Document | undefined, field: string, at?: string): [Document, string][] {
  const place = at === undefined ? field : `${at}.${field}`;
  const items = listAt(parent, field);
  if (items.length === 0) throw new ToolError(`${place} must be a list that is not empty`);
  return items.map((item, i) => [item, `${place}[${i}]`]);
}

async function keysOf(item: Document, at: string): Promise<ResourceKeys["keys"]> {
  const [type = "", ...others] = isJsonObject(item) ? Object.keys(item).filter((each) => item[each] !== null) : [];
  const provider = PROVIDERS.get(type);
  if (others.length > 0 || (provider === undefined && !KEYLESS.includes(type)))
    throw new ToolError(`${at} must have exactly one of ${[...PROVIDERS.keys(), ...KEYLESS].join(", ")}`);
  if (provider === undefined) return [undefined];
  const keys: EncryptionKey[] = [];
  for (const [key, place] of itemsOf(valueAt(item, type), "keys", `${at}.${type}`)) {
    const keyName = textAt(key, "name");
    if (keyName === "") throw new ToolError(`${place} has no name`);
    const secret = secretOf(key, place);
    if (!provider.secretBytes.includes(secret.length))
      throw new ToolError(`${place}.secret has ${secret.length} bytes instead of ${provider.secretBytes.join(" or ")}`);
    keys.push(new EncryptionKey({ provider: `${type}:v1`, keyName }, await provider.cipherOf(secret)));
  }
  return keys;
}

function secretOf(key: Document, place: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(textAt(key, "secret"));
  } catch {
    throw new ToolError(`${place}.secret is not base64`);
  }
}
