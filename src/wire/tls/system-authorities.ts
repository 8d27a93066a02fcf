/**
 * Loads the system's trusted CAs from the same locations as Go. Node's built-in list would lack a company's private
 * CAs.
 */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";
import { normalizePem } from "./pem-blocks.ts";

/** The CA bundle files. The first one that exists is used. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
/** The CA directories. Every file in them is used, because containers often have a company's CA mounted there. */
const FOLDERS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/**
 * Returns the system's CAs as PEM texts, or Node's built-in list if the system has none. `SSL_CERT_FILE` overrides the
 * bundle files, and `SSL_CERT_DIR` the directories.
 */
export function systemAuthorities(environment: NodeJS.ProcessEnv = process.env): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders } = environment;
  let bundle = "";
  for (const path of file ? [file] : BUNDLES) bundle ||= textOf(path);
  const others = (folders ? folders.split(delimiter) : FOLDERS).flatMap(pathsIn).map(textOf);
  // Most of these files are also in the bundle. Drop the duplicates, since a text search is cheaper than parsing.
  const found = new Set([bundle, ...others.filter((text) => !bundle.includes(text))]);
  const texts = [...found].filter((text) => text.includes("-----BEGIN CERTIFICATE-----"));
  return texts.length > 0 ? texts.map(normalizePem) : [...rootCertificates];
}

function pathsIn(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}

/** Returns a file's text, or "" if the path is unreadable or not a file. */
function textOf(path: string): string {
  try {
    return statSync(path).isFile() ? readFileSync(path, "utf8") : "";
  } catch {
    return "";
  }
}
