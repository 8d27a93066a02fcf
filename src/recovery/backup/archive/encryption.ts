/**
 * Loads the age keys that encrypt and decrypt an archive. Errors never quote a key, or the age library's message about
 * one, because it may be a private key.
 */
import { readFile } from "node:fs/promises";
import type { Decrypter, Encrypter } from "age-encryption";
import { concatBytes } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { type DecodedText, decodeSavedText } from "../../../base/io/node/saved-text.ts";
import { sha256 } from "./envelope.ts";

const FOREIGN_IDENTITIES: readonly (readonly [RegExp, string])[] = [
  [/^\s*(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED)/, "is encrypted; decrypt it first, with `age -d`"],
  [/^\s*-----BEGIN [A-Z ]*PRIVATE KEY/, "is an SSH or TLS key, not an age private key (AGE-SECRET-KEY-1...)"],
  [/^\s*age1\w+\s*$/, "holds the public key, not an age private key (AGE-SECRET-KEY-1...)"],
];

export interface ArchiveEncrypter extends Pick<Encrypter, "encrypt"> {
  /** A digest that identifies the set of recipients, which an age file does not reveal. */
  readonly recipientsDigest: string;
}

/** Creates an encrypter for these age public keys. Undefined if the list is empty. */
export async function loadEncrypter(recipients: readonly string[]): Promise<ArchiveEncrypter | undefined> {
  if (recipients.length === 0) return undefined;
  const encrypter = new (await import("age-encryption")).Encrypter();
  for (const [i, recipient] of recipients.entries()) {
    try {
      encrypter.addRecipient(recipient.trim());
    } catch {
      throw new ToolError(`backup recipient ${i + 1} is not an age public key (age1...)`);
    }
  }
  const keys = new Set(recipients.map((recipient) => recipient.trim()));
  return Object.assign(encrypter, { recipientsDigest: sha256([...keys].sort().join(",")).slice(0, 16) });
}

/** Creates a decrypter from identity files in the format of `age-keygen`. Undefined if the list is empty. */
export async function loadDecrypter(paths: readonly string[]): Promise<Decrypter | undefined> {
  if (paths.length === 0) return undefined;
  if (paths.some((path) => path.includes("AGE-SECRET-KEY-")))
    throw new ToolError("give the path of an identity file, not the key itself");
  const decrypter = new (await import("age-encryption")).Decrypter();
  for (const path of paths) {
    // As in age, a comment may be in any encoding. A key has a checksum, so it cannot be misread.
    const { text, fault } = await readText(path);
    const format = FOREIGN_IDENTITIES.find(([pattern]) => pattern.test(text))?.[1];
    if (format !== undefined) throw new ToolError(`identity file ${path} ${format}`);
    const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
    const keys = lines.filter((line) => line !== "" && !line.startsWith("#"));
    if (keys.length === 0) throw new ToolError(`identity file ${path} holds no key`);
    for (const key of keys) {
      try {
        decrypter.addIdentity(key);
      } catch {
        const cause = fault === undefined ? "" : `; ${fault.reason}`;
        throw new ToolError(`${path}:${lines.indexOf(key) + 1}: not an age private key (AGE-SECRET-KEY-1...)${cause}`);
      }
    }
  }
  return decrypter;
}

/**
 * Encrypts or decrypts bytes through age's streams. Given an array, age would use `Response`, which loads Node's HTTP
 * client.
 */
export async function throughStream(
  bytes: Uint8Array,
  transform: (input: ReadableStream<Uint8Array>) => Promise<ReadableStream<Uint8Array>>,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of await transform(ReadableStream.from([bytes]))) chunks.push(chunk);
  return concatBytes(chunks);
}

async function readText(path: string): Promise<DecodedText> {
  try {
    return decodeSavedText(await readFile(path));
  } catch (error) {
    throw new ToolError(`cannot read identity file ${path}: ${reasonOf(error)}`);
  }
}
