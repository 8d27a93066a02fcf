/** The cloud SDKs as the package ships them: the programs run here from a copy of dist/, without node_modules. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { FEDERATED_TOKEN, startTokenService } from "../real/token-service.ts";
import { listenOnLoopback, MockBucket } from "../recovery/mock-bucket.ts";
import { MockContainer } from "../recovery/mock-container.ts";
import { AZURE_KEY } from "../recovery/test-credentials.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { readRepositoryFile, repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const { packages: locked } = JSON.parse(readRepositoryFile("package-lock.json")) as {
  packages: Record<string, { version: string; dev?: boolean; engines?: { node?: string } }>;
};

test("credentials from variables, files, programs and token services work with the bundled SDKs alone", async (t) => {
  const folder = scratchFolder(t);
  for (const path of ["package.json", "dist/package.json", "dist/sdk", "dist/cli/etcdutl.js", "dist/cli/etcdutl.cjs"])
    cpSync(join(repository, path), join(folder, path), { recursive: true });
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const authority = new CertificateAuthority("store");
  const Expiration = new Date(Date.now() + 3_600_000).toISOString();
  const keys = { AccessKeyId: "id", SecretAccessKey: "secret", SessionToken: "token", Token: "token", Expiration };
  const issuer: RequestListener = ({ method }, response) => {
    const xml = Object.entries(keys).map(([name, value]) => `<${name}>${value}</${name}>`);
    const result = "AssumeRoleWithWebIdentityResult";
    if (method === "POST") response.end(`<R><${result}><Credentials>${xml.join("")}</Credentials></${result}></R>`);
    else response.end(JSON.stringify(keys));
  };
  const issuerUrl = `http://127.0.0.1:${await listenOnLoopback(t, createServer(issuer))}`;
  const s3 = await new MockBucket().serve(t);
  const azureServer = createTlsServer(authority.issue({ hosts: ["127.0.0.1"] }), new MockContainer().listener);
  const endpoint = `https://127.0.0.1:${await listenOnLoopback(t, azureServer)}/account`;
  const azure = `azblob://backups?account=account&endpoint=${endpoint}&ca-file=${file("ca.pem", authority.cert)}`;
  const { variables: entra } = await startTokenService(t, authority);
  const tokenFile = file("token", FEDERATED_TOKEN);
  const keysFile = file("keys.json", JSON.stringify({ Version: 1, ...keys }));
  const cases: [string, Record<string, string>][] = [
    [s3, { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" }],
    [s3, { AWS_SHARED_CREDENTIALS_FILE: file("shared", "[default]\naws_access_key_id=a\naws_secret_access_key=b") }],
    [s3, { AWS_CONFIG_FILE: file("config", `[default]\ncredential_process=/bin/cat ${keysFile}`) }],
    [s3, { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: "arn:aws:iam::1:role/r" }],
    [s3, { AWS_CONTAINER_CREDENTIALS_FULL_URI: issuerUrl }],
    [azure, { AZURE_STORAGE_KEY: AZURE_KEY }],
    [azure, { AZURE_STORAGE_SAS_TOKEN: "sv=1&sig=secret" }],
    [azure, { ...entra, AZURE_FEDERATED_TOKEN_FILE: tokenFile }],
    [azure, { ...entra, AZURE_CLIENT_SECRET: "right~secret" }],
  ];
  for (const [url, variables] of cases) {
    const env = { HOME: folder, AWS_ENDPOINT_URL_STS: issuerUrl, AWS_EC2_METADATA_DISABLED: "true", ...variables };
    // Under --jitless, an SDK that touches Node's fetch() or its classes crashes the process.
    const args = ["--jitless", join(folder, "dist/cli/etcdutl.js"), "backup", "check", url];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { env });
    assert.match(stdout + stderr, /^OK: /m, Object.keys(variables).join());
  }
});

test("the bundled packages are listed with their locked versions and their licences", () => {
  const listed = JSON.parse(readRepositoryFile("dist/sdk/packages.json")) as {
    name: string;
    version: string;
    folder: string;
  }[];
  const licenses = readRepositoryFile("dist/sdk/LICENSES.txt");
  for (const { name, version, folder } of listed) {
    assert.equal(version, locked[folder]?.version, folder);
    assert.ok(licenses.includes(`${name} ${version} (`), name);
  }
  for (const name of ["@aws-sdk/client-s3", "@smithy/core", "@azure/storage-blob", "@azure/msal-node"])
    assert.ok(
      listed.some((each) => each.name === name),
      name,
    );
});

test("no program or declaration of the package imports an SDK by its name", () => {
  const files = readdirSync(join(repository, "dist"), { recursive: true, encoding: "utf8" });
  const importing = files
    .filter((path) => /\.([cm]?js|ts)$/.test(path) && !path.startsWith("sdk/"))
    .filter((path) => /"@(aws-sdk|azure|smithy)\//.test(readRepositoryFile(`dist/${path}`)));
  assert.deepEqual(importing, []);
});
