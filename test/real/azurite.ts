/** Azurite's blob service on loopback, with a certificate from a private CA and without telemetry. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { ContainerClient } from "@azure/storage-blob";
import { type AzureLocation, parseArchiveUrl } from "../../src/etcd/member/config/archive-url.ts";
import { azureAccess } from "../../src/recovery/backup/store/azure-access.ts";
import { azureClient } from "../../src/recovery/backup/store/azure-client.ts";
import { AZURE_KEY, useAzureVariables } from "../recovery/test-credentials.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { eventually, temporaryFolder } from "./reference.ts";

export const ACCOUNT = "testaccount";

export interface Azurite extends AsyncDisposable {
  /** The URL of an empty archive. */
  readonly url: string;
  /** Signs with the account's key. */
  readonly container: ContainerClient;
  /** The URL's `ca-file`. */
  readonly authority: CertificateAuthority;
}

/** Starts Azurite, which accepts the account's key, and any bearer token with the right issuer, audience and times. */
export async function startAzurite(): Promise<Azurite> {
  useAzureVariables({ AZURE_STORAGE_KEY: AZURE_KEY });
  const { path, remove } = temporaryFolder("azurite");
  const authority = new CertificateAuthority("test CA");
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  for (const [name, text] of Object.entries({ "ca.crt": authority.cert, "cert.pem": cert, "key.pem": key }))
    writeFileSync(`${path}/${name}`, text);
  const port = await freePort();
  const url = `azblob://backups/some/prefix?account=${ACCOUNT}&endpoint=https://127.0.0.1:${port}/${ACCOUNT}&ca-file=${path}/ca.crt`;
  const { location } = parseArchiveUrl(url) as { location: AzureLocation };
  const client = await azureClient(location, azureAccess(location, process.env));
  const flags = [
    ...["--blobHost", "127.0.0.1", "--blobPort", String(port), "--cert", "cert.pem", "--key", "key.pem"],
    ...["--oauth", "basic", "--inMemoryPersistence", "--silent", "--disableTelemetry", "--skipApiVersionCheck"],
  ];
  const env = { PATH: process.env.PATH, HOME: path, AZURITE_ACCOUNTS: `${ACCOUNT}:${AZURE_KEY}` };
  const child = spawn("azurite-blob", flags, { cwd: path, env, stdio: "ignore" });
  const exited = once(child, "exit");
  const stop = async (): Promise<void> => {
    client.close();
    child.kill("SIGKILL");
    await exited;
    remove();
  };
  try {
    await eventually("Azurite serves", () => client.container.createIfNotExists(), 90_000);
  } catch (error) {
    await stop();
    throw error;
  }
  return { url, container: client.container, authority, [Symbol.asyncDispose]: stop };
}
