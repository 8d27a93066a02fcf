/** PEM files as Go reads them, and what one that should hold a certificate or a key lacks, in Go's words (crypto/tls X509KeyPair), which say more than OpenSSL's. */

import { X509Certificate } from "node:crypto";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]*?-----END \1-----/g;

/** A line of `Name: value`, which old programs write above the data. */
const FIELD = /^[^:\n]+:.*$/gm;
const BASE64 = /^[A-Za-z0-9+/]+=*$/;

/** A PEM text such that OpenSSL finds what Go finds: it stops at empty lines and at fields, which Go passes over. Keys that a passphrase encrypts need their fields. */
export function plainPem(pem: string): string {
  return pem.replace(BLOCK, (block, type: string) => {
    const body = block.slice(`-----BEGIN ${type}-----`.length, -`-----END ${type}-----`.length);
    const data = body.replace(FIELD, "").replace(/\s+/g, "");
    if (body.includes("ENCRYPTED") || !BASE64.test(data)) return block;
    return `-----BEGIN ${type}-----\n${data.replace(/.{64}(?!$)/g, "$&\n")}\n-----END ${type}-----`;
  });
}

export function hasPemBlock(text: string): boolean {
  return text.search(BLOCK) >= 0;
}

const isKey = (type: string): boolean => type.endsWith("PRIVATE KEY");

/** Undefined when there is a block of the wanted kind. */
export function missingBlock(pem: string, wanted: "certificate" | "key"): string | undefined {
  const types = Array.from(pem.matchAll(BLOCK), (block) => block[1]!);
  const isWanted = wanted === "key" ? isKey : (type: string): boolean => type === "CERTIFICATE";
  if (types.some(isWanted)) return undefined;
  if (types.length === 0) return `tls: failed to find any PEM data in ${wanted} input`;
  if (wanted === "key" && types.includes("CERTIFICATE"))
    return "tls: found a certificate rather than a key in the PEM for the private key";
  if (wanted === "certificate" && types.some(isKey))
    return "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched";
  return `tls: failed to find a ${wanted} in ${wanted} input after skipping PEM blocks of the following types: [${types.join(" ")}]`;
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----(?:(?!-----)[\s\S])*-----END CERTIFICATE-----/g;

/** The certificates of a PEM file. Blocks that were cut off or are no base64 are passed over, as by Go; what is no certificate inside stays. */
export function pemCertificates(pem: string): string[] {
  return (pem.match(CERTIFICATE) ?? []).filter((block) => {
    try {
      return new X509Certificate(block).raw.length > 0;
    } catch (error) {
      return !(error as NodeJS.ErrnoException).code?.startsWith("ERR_OSSL_PEM_");
    }
  });
}

/** The blocks of that label, decoded. One that is cut off or no base64 is empty. */
export function pemBlocks(text: string, label: string): Uint8Array[] {
  const blocks = text.matchAll(
    new RegExp(`-----BEGIN ${label}-----(?:([\\sA-Za-z0-9+/=]*)-----END ${label}-----)?`, "g"),
  );
  return Array.from(blocks, (block) => Buffer.from(block[1] ?? "", "base64"));
}

export function pemText(label: string, bytes: Uint8Array): string {
  const lines =
    Buffer.from(bytes)
      .toString("base64")
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}
