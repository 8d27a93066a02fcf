/**
 * The authorities that the machine's administrator trusts, found where Go finds them. Node has its own list, which
 * lacks those of a company.
 */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";
import { plainPem } from "./pem-blocks.ts";
import { pemSource } from "./pem-file.ts";

/** The first that is there counts. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
/** Every file in them counts: containers get a company's authority mounted there. */
const FOLDERS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/**
 * Texts in PEM; Node's list where the machine has none. `SSL_CERT_FILE` takes the place of the bundles, `SSL_CERT_DIR`
 * that of the folders.
 */
export function systemAuthorities(environment: NodeJS.ProcessEnv = process.env): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders } = environment;
  let bundle = "";
  for (const path of file ? [file] : BUNDLES) bundle ||= textOf(path, pemSource);
  const others = (folders ? folders.split(delimiter) : FOLDERS).flatMap(pathsIn).map((path) => textOf(path));
  // Most of them are in the bundle too, and parsing takes longer than looking.
  const found = new Set([bundle, ...others.filter((text) => !bundle.includes(text))]);
  const texts = [...found].filter((text) => text.includes("-----BEGIN CERTIFICATE-----"));
  return texts.length > 0 ? texts.map(plainPem) : [...rootCertificates];
}

function pathsIn(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}

/** Empty for what cannot be read, or is no file. Of the files in a folder only PEM counts: Go trusts no others. */
function textOf(path: string, decode = (bytes: Buffer): string => bytes.toString("latin1")): string {
  try {
    return statSync(path).isFile() ? decode(readFileSync(path)) : "";
  } catch {
    return "";
  }
}
