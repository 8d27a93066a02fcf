/** MinIO on loopback, with a certificate from a private CA. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { ACCESS_KEY, SECRET_KEY, useTestCredentials } from "../recovery/test-credentials.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { eventually, temporaryFolder } from "./reference.ts";

export interface Minio extends AsyncDisposable {
  /** The URL of an empty archive. */
  readonly url: string;
}

export async function startMinio(): Promise<Minio> {
  useTestCredentials();
  const { path, remove } = temporaryFolder("minio");
  const authority = new CertificateAuthority("test CA");
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  for (const folder of ["certs", "data/bucket"]) mkdirSync(`${path}/${folder}`, { recursive: true });
  writeFileSync(`${path}/ca.crt`, authority.cert);
  writeFileSync(`${path}/certs/public.crt`, cert);
  writeFileSync(`${path}/certs/private.key`, key);
  const address = `127.0.0.1:${await freePort()}`;
  const env = {
    PATH: process.env.PATH,
    HOME: path,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
    MINIO_ROOT_USER: ACCESS_KEY,
    MINIO_ROOT_PASSWORD: SECRET_KEY,
  };
  const child = spawn("minio", ["server", "--address", address, "--certs-dir", `${path}/certs`, `${path}/data`], {
    env,
    stdio: "ignore",
  });
  const exited = once(child, "exit");
  const stop = async (): Promise<void> => {
    child.kill("SIGKILL");
    await exited;
    remove();
  };
  const url = `s3://bucket/some/prefix?endpoint=https://${address}&ca-file=${path}/ca.crt`;
  try {
    const store = await openStore(url);
    await eventually("MinIO serves", () => store.folders(""), 60_000).finally(() => store.close());
  } catch (error) {
    await stop();
    throw error;
  }
  return { url, [Symbol.asyncDispose]: stop };
}
