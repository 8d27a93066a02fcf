import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { systemAuthorities } from "./system-authorities.ts";

test("the system's CAs come from its bundle and from every file in its CA directories, without duplicates", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "system-authorities-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [a, b, mounted] = ["a", "b", "mounted"].map((name) => new CertificateAuthority(name).cert);
  const files = { bundle: `${a}${b}`, a: a!, mounted: mounted!, README: "no certificate" };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  symlinkSync("mounted", join(folder, "hash.0"));
  symlinkSync("nowhere", join(folder, "hash.1"));
  mkdirSync(join(folder, "java"));
  const environment = { SSL_CERT_FILE: join(folder, "bundle"), SSL_CERT_DIR: `${join(folder, "missing")}:${folder}` };
  assert.deepEqual(systemAuthorities(environment), [files.bundle, mounted]);
});
