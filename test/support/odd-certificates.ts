/**
 * Generates certificates with arbitrary extensions, as people create them with openssl(1). Those of
 * `certificate-authority.ts` are always well-formed.
 */
import { createPublicKey, type KeyObject, sign } from "node:crypto";
import { utf8 } from "../../src/base/bytes.ts";
import { DerTag, der, derBitString, derInteger, derObjectId, derSequence } from "../../src/wire/format/der.ts";
import type { OfferedChain } from "../../src/wire/socket/second-opinion.ts";
import { derName, derTime } from "../../src/wire/tls/certificate-builder.ts";
import { newEcKey } from "../../src/wire/tls/ec-key.ts";
import { pemText } from "../../src/wire/tls/pem-blocks.ts";

const DAY_MS = 86_400_000;
const TRUE = der(DerTag.Boolean, Uint8Array.of(0xff));

export function extension(id: string, value: Uint8Array, isCritical = false): Uint8Array {
  return derSequence(derObjectId(id), ...(isCritical ? [TRUE] : []), der(DerTag.OctetString, value));
}

export function basicConstraints(isAuthority: boolean, pathLength?: number): Uint8Array {
  const length = pathLength === undefined ? [] : [derInteger(Uint8Array.of(pathLength))];
  return extension("2.5.29.19", derSequence(...(isAuthority ? [TRUE] : []), ...length), true);
}

const USAGE_BITS = { digitalSignature: 0x80, keyEncipherment: 0x20, dataEncipherment: 0x10, keyCertSign: 0x04 };

export function keyUsage(...usages: (keyof typeof USAGE_BITS)[]): Uint8Array {
  return extension("2.5.29.15", derBitString(Uint8Array.of(usages.reduce((bits, name) => bits | USAGE_BITS[name], 0))));
}

const PURPOSES = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
  mail: "1.3.6.1.5.5.7.3.4",
  any: "2.5.29.37.0",
};

export function extendedKeyUsage(...purposes: (keyof typeof PURPOSES)[]): Uint8Array {
  return extension("2.5.29.37", derSequence(...purposes.map((name) => derObjectId(PURPOSES[name]))));
}

export const subjectKeyId = (id: number): Uint8Array =>
  extension("2.5.29.14", der(DerTag.OctetString, Uint8Array.of(id)));
export const authorityKeyId = (id: number): Uint8Array =>
  extension("2.5.29.35", derSequence(der(0x80, Uint8Array.of(id))));
export const FOR_LOCALHOST: Uint8Array = extension("2.5.29.17", derSequence(der(0x82, utf8("localhost"))));
/** Name constraints for a CA that may not issue certificates for localhost. */
export const ONLY_ELSEWHERE: Uint8Array = extension(
  "2.5.29.30",
  derSequence(der(0xa0, derSequence(der(0x82, utf8("elsewhere"))))),
);
export const UNKNOWN_CRITICAL: Uint8Array = extension("1.2.3.4", derSequence(), true);

export interface OddOptions {
  /** By default the certificate is self-signed. */
  readonly issuer?: Pick<OddCertificate, "name" | "privateKey"> | undefined;
  /** Null creates a version 1 certificate. */
  readonly extensions?: readonly Uint8Array[] | null | undefined;
  /** An issuer's key must be an EC key. */
  readonly privateKey?: KeyObject | undefined;
  /** The first and last day of validity; today is 0. */
  readonly days?: readonly [number, number] | undefined;
  readonly digest?: "sha1" | "sha256" | undefined;
  /** Raw bytes that replace the well-formed fields. */
  readonly encoded?: Partial<Record<"serial" | "subject" | "keyInfo", Uint8Array>> | undefined;
}

export class OddCertificate {
  readonly name: string;
  readonly privateKey: KeyObject;
  readonly raw: Uint8Array;
  /** Both in PEM. */
  readonly cert: string;
  readonly key: string;

  constructor(name: string, options: OddOptions = {}) {
    const { extensions = [], privateKey = newEcKey("P-256"), days = [-1, 9], digest = "sha256" } = options;
    const { issuer = { name, privateKey }, encoded = {} } = options;
    const algorithm = derSequence(derObjectId(digest === "sha1" ? "1.2.840.10045.4.1" : "1.2.840.10045.4.3.2"));
    const tbs = derSequence(
      ...(extensions === null ? [] : [der(0xa0, derInteger(Uint8Array.of(2)))]),
      encoded.serial ?? derInteger(Uint8Array.of(1)),
      algorithm,
      derName({ commonName: issuer.name }),
      derSequence(...days.map((day) => derTime(Date.now() + day * DAY_MS))),
      encoded.subject ?? derName({ commonName: name }),
      encoded.keyInfo ?? createPublicKey(privateKey).export({ type: "spki", format: "der" }),
      ...(extensions?.length ? [der(0xa3, derSequence(...extensions))] : []),
    );
    this.name = name;
    this.privateKey = privateKey;
    this.raw = derSequence(tbs, algorithm, derBitString(sign(digest, tbs, issuer.privateKey)));
    this.cert = pemText("CERTIFICATE", this.raw);
    this.key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  }
}

/** The chain as a peer sends it, leaf first. */
export function offered([leaf, ...issuers]: readonly { readonly raw: Uint8Array }[]): OfferedChain {
  return { raw: leaf?.raw ?? new Uint8Array(0), issuers: () => issuers };
}
