/**
 * Reads the header of a value that the API server has encrypted: `k8s:enc:PROVIDER:VERSION:NAME:CIPHERTEXT`.
 *
 * Nothing marks the end of the name. It may contain colons (k3s puts a time there), and the ciphertext may begin with
 * bytes that look like more of it. The API server needs no mark, because it compares the header with its configuration.
 *
 *   aescbc              the ciphertext is a whole number of blocks, which tells the end
 *   kms                 the ciphertext begins with a control character, which tells the end
 *   aesgcm, secretbox   a random nonce follows, which in 1 of 170 values begins with text and a colon
 */
import { latin1, latin1Bytes, utf8Text } from "../../base/bytes.ts";

/** How the API server encrypted a value. */
export interface Encryption {
  /** The encryption provider with its version, such as `aescbc:v1` or `kms:v2`. */
  readonly provider: string;
  /** The name of the encryption key, or of the KMS plugin. */
  readonly keyName: string;
}

interface Header extends Encryption {
  /** Text that may belong to the name or to the nonce, such as `:a`. Usually empty. */
  readonly doubtful: string;
}

const MAGIC = "k8s:enc:";
const HEADER_BYTES_MAX = 512;
const BLOCK_BYTES = 16;
/** A further part of a name, which a nonce begins with in fewer than 1 of 30,000 values. */
const NAME_PART = /^:(?:[\w.+:-]{5,}|[a-z\d._-]{3,}|v?\d\d|v\d)$/;

/** Returns undefined if the value is not encrypted. */
export function encryptionOf(bytes: Uint8Array): Encryption | undefined {
  const header = headerOf(bytes);
  return header && { provider: header.provider, keyName: header.keyName };
}

/** The encryption keys that a set of values uses. */
export class EncryptionKeys {
  /** For each key, how many values have each doubtful text. */
  readonly #counts = new Map<string, Map<string, number>>();

  /** `scope` is the value's resource: keys are configured per resource, so another resource's use proves nothing. */
  add(scope: string, value: Uint8Array): void {
    const header = headerOf(value);
    if (header === undefined) return;
    const counts = this.#counts.get(idOf(scope, header)) ?? new Map<string, number>();
    this.#counts.set(idOf(scope, header), counts.set(header.doubtful, (counts.get(header.doubtful) ?? 0) + 1));
  }

  /** True if an added value has the same key as this encrypted one. */
  has(scope: string, value: Uint8Array): boolean {
    const header = headerOf(value)!;
    const counts = this.#counts.get(idOf(scope, header));
    if (counts === undefined) return false;
    if (counts.has(header.doubtful) || counts.has("")) return true;
    // Doubtful text in two values is no coincidence: it is part of a name.
    return header.doubtful === "" && counts.size === 1 && [...counts.values()][0] === 1;
  }
}

function idOf(scope: string, { provider, keyName }: Encryption): string {
  return `${scope} ${provider}:${keyName}`;
}

function headerOf(bytes: Uint8Array): Header | undefined {
  if (latin1(bytes.subarray(0, MAGIC.length)) !== MAGIC) return undefined;
  const text = latin1(bytes.subarray(0, HEADER_BYTES_MAX));
  // After the first colon, take printable ASCII and Latin letters in UTF-8, up to the last colon.
  const match = /^(k8s:enc:(\w+:v\d+):)([^:]*)((?::(?:[ -~]|[\xc3-\xc5][\x80-\xbf])*)?):/.exec(text);
  if (match === null) return undefined;
  const [, start = "", provider = "", first = "", rest = ""] = match;
  // The possible further parts of the name, longest first.
  const parts = Array.from(`${rest}:`.matchAll(/:/g), ({ index }) => rest.slice(0, index)).reverse();
  const cipherBytes = (part: string): number => bytes.length - start.length - first.length - part.length - 1;
  const certain = provider.startsWith("kms:")
    ? rest
    : parts.find((part) => provider === "aescbc:v1" && cipherBytes(part) > 0 && cipherBytes(part) % BLOCK_BYTES === 0);
  const part = certain ?? parts.find((each) => NAME_PART.test(each)) ?? "";
  const doubtful = certain === undefined ? rest.slice(part.length) : "";
  return { provider, keyName: utf8Text(latin1Bytes(first + part)), doubtful };
}
