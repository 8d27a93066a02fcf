/** The release tarball, and its executable in a read-only root file system without Node. */

import assert from "node:assert/strict";
import { chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { ACCESS_KEY, SECRET_KEY } from "../../recovery/test-credentials.ts";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import { startAzurite } from "../azurite.ts";
import { startMinio } from "../minio.ts";
import { missing, mustRun, repository, run, temporaryFolder } from "../reference.ts";
import { FEDERATED_TOKEN, startTokenService } from "../token-service.ts";
import { builtTarball } from "./built-release.ts";
import { Container, type ContainerOptions, copyNodeLibraries, type Mount, writeFiles } from "./container.ts";
import { enterSandbox, must } from "./sandbox.ts";

const skip = missing("etcd") || enterSandbox("minio", "azurite-blob", "age-keygen", "systemd-analyze");
const USER = 1000;
const CLIENT_URL = "http://127.0.0.1:2379";
const folder = temporaryFolder("executable");
after(folder.remove);
const [unpacked, root] = [join(folder.path, "unpacked"), join(folder.path, "root")];
const etcd = join(root, "usr/local/bin/etcd");
const shipped = (name: string): string => readFileSync(join(unpacked, name), "utf8");

function volume(destination: string, files: Record<string, string> = {}): Mount {
  const source = writeFiles(mkdtempSync(join(folder.path, "volume-")), files);
  chownSync(source, USER, USER);
  return { source, destination };
}

function start(command: readonly string[], options: Partial<ContainerOptions> = {}): Container {
  return new Container({ root, command, user: USER, mounts: [], ...options });
}

function untilServing(member: Container): Promise<string> {
  return member.until("it serves", () => member.get(`${CLIENT_URL}/readyz`));
}

/** Loads the page whose address the container prints, and returns its number of keys. */
async function keysInConsole(container: Container): Promise<number> {
  const address = /(http:\S+)\/#token=(\S+)/;
  const [, origin, token] = await container.until(
    "the console starts",
    () => address.exec(container.log()) ?? undefined,
  );
  assert.match(await container.get(`${origin}/`), /app\.js/);
  assert.ok((await container.get(`${origin}/app.js`)).length > 10_000);
  const headers = ["-H", `Authorization: Bearer ${token}`, "-H", "Content-Type: application/json"];
  const counted = await container.get(`${origin}/api/count`, ...headers, "--data", '{"prefix":"/"}');
  return Number(/"count":(\d+)/.exec(counted)?.[1]);
}

describe("the release", { skip }, () => {
  let tarball: string;
  let libraries: string[];

  before(() => {
    tarball = builtTarball(folder.path);
    for (const path of [unpacked, join(root, "usr/local/bin")]) mkdirSync(path, { recursive: true });
    must(["tar", "-xzf", tarball, "-C", unpacked, "--strip-components=1"]);
    for (const name of ["etcd", "etcdctl", "etcdutl"]) renameSync(join(unpacked, name), join(etcd, "..", name));
    libraries = copyNodeLibraries(etcd, root);
    writeFiles(join(root, "etc"), { hosts: "127.0.0.1 localhost\n" });
  });

  test("has checksums, licences, an SBOM, and a guide that names every system library", () => {
    assert.match(basename(tarball), /^etcd-ts-v[\w.-]+-linux-\w+\.tar\.gz$/);
    assert.equal(must(["sha256sum", "--check", "SHA256SUMS"], { cwd: dirname(tarball) }).match(/: OK$/gm)?.length, 2);
    const { components } = JSON.parse(shipped("sbom.cdx.json")) as { components: { name: string; version: string }[] };
    const versions = new Map(components.map(({ name, version }) => [name, version]));
    const manifest = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as { dependencies: object };
    for (const [name, version] of Object.entries(manifest.dependencies)) assert.equal(versions.get(name), version);
    const sdks = ["@aws-sdk/client-s3", "@smithy/core", "@azure/storage-blob", "@azure/msal-node"];
    for (const name of ["node", "preact", "cborg", "@noble/hashes", ...sdks]) assert.ok(versions.has(name), name);
    const licenses = shipped("THIRD-PARTY-LICENSES.txt");
    for (const { name, version } of components) assert.ok(licenses.includes(`${name} ${version} (`), name);
    for (const name of libraries.filter((each) => each.startsWith("lib")))
      assert.ok(shipped("Documentation/guide/install.md").includes(name), name);
    assert.ok(existsSync(join(unpacked, "contrib/helm/etcd-ts/files/prometheus-rules.yaml")));
  });

  test("runs the program that it is named after, and keeps etcd's first version line", () => {
    const { stdout, stderr } = run([etcd, "--version"]);
    assert.equal(stdout.split("\n")[0], mustRun("etcd", "--version").split("\n")[0]);
    assert.match(stdout, /v26\./);
    assert.ok(stdout.includes(`\nGit SHA: ${shipped("COMMIT")}`), stdout);
    assert.equal(JSON.parse(shipped("sbom.cdx.json")).metadata.component.properties[0].value, shipped("COMMIT").trim());
    if (existsSync(join(repository, ".git"))) assert.match(shipped("COMMIT"), /^[0-9a-f]{40}(-dirty)?\n$/);
    assert.equal(stderr, "");
    assert.match(must([`${etcd}ctl`, "version"]), /^etcdctl version/);
    assert.match(must([`${etcd}utl`, "version"]), /^etcdutl version/);
    assert.match(must([etcd, "grpc-proxy", "start", "--help"]), /--namespace/);
  });

  test("serves, ships an encrypted backup to S3, restores it and serves the console", async () => {
    await using minio = await startMinio();
    const identity = must(["age-keygen"]);
    const url = new URL(minio.url);
    const files = { identity, "ca.crt": readFileSync(url.searchParams.get("ca-file")!, "utf8") };
    url.searchParams.set("ca-file", "/data/ca.crt");
    const env = { AWS_ACCESS_KEY_ID: ACCESS_KEY, AWS_SECRET_ACCESS_KEY: SECRET_KEY };
    const options = { mounts: [volume("/data", files)], env };
    const backup = [`--backup-url=${url.href}`, `--backup-recipient=${/age1\w+/.exec(identity)![0]}`];
    await using first = start(["etcd", "--data-dir=/data/first", ...backup], options);
    await first.untilBackedUp(`${CLIENT_URL}/metrics`);
    assert.match(first.tryExec("node", "--version").stderr, /not found/);
    first.exec("etcdctl", "put", "/greeting", "hello");
    assert.equal(await first.stop(), 0);
    assert.doesNotMatch(first.log(), /^[^{\n]|ExperimentalWarning/m);

    const flags = ["--identity=/data/identity", "--data-dir=/data/second"];
    await using restore = start(["etcdutl", "backup", "restore", url.href, ...flags], options);
    assert.equal(await restore.exitCode(), 0, restore.log());
    await using second = start(["etcd", "--data-dir=/data/second"], options);
    await untilServing(second);
    assert.equal(second.exec("etcdctl", "get", "/greeting"), "/greeting\nhello\n");
    await using page = start(["etcdctl", "console"]);
    assert.equal(await keysInConsole(page), 1);
  });

  test("ships a backup to Azure with a workload identity", async (t) => {
    await using azurite = await startAzurite();
    const { variables } = await startTokenService(t, azurite.authority);
    const mounts = [volume("/data", { token: FEDERATED_TOKEN, "ca.crt": azurite.authority.cert })];
    const url = azurite.url.replace(/ca-file=.*/, "ca-file=/data/ca.crt");
    const env = { ...variables, AZURE_FEDERATED_TOKEN_FILE: "/data/token" };
    await using member = start(["etcd", "--data-dir=/data/etcd", `--backup-url=${url}`], { mounts, env });
    await member.untilBackedUp(`${CLIENT_URL}/metrics`);
    assert.equal(await member.stop(), 0);
    assert.doesNotMatch(member.log(), /^[^{\n]|eyJ|"level":"error"/m);
  });

  test("loads the native add-ons and the JWT library without a temporary directory", async () => {
    const mounts = [volume("/data", { key: new CertificateAuthority("tokens").key })];
    const jwt = "--auth-token=jwt,priv-key=/data/key,sign-method=ES256";
    await using member = start(["etcd", "--data-dir=/data/etcd", jwt], { mounts });
    await untilServing(member);
    member.exec("etcdctl", "user", "add", "root:secret");
    member.exec("etcdctl", "auth", "enable");
    assert.equal(member.exec("etcdctl", "--user=root:secret", "put", "a", "b"), "OK\n");
    for (const addon of [/memfd:ffi-rs/, /memfd:bcrypt/]) assert.match(member.memoryMaps(), addon);
  });

  test("runs etcd dev", async () => {
    await using dev = start(["etcd", "dev", "--members=1", "--demo"], { mounts: [volume("/tmp")] });
    assert.ok((await keysInConsole(dev)) > 0);
  });

  test("has a unit that systemd-analyze verifies and rates as hardened", () => {
    const unit = join(unpacked, "contrib/systemd/etcd.service");
    // In a mount namespace in which the unit's program exists.
    const script = 'mount --bind "$0" /usr/local/bin && systemd-analyze verify "$1" 2>&1';
    assert.equal(must(["unshare", "--mount", "sh", "-c", script, join(etcd, ".."), unit]), "");
    must(["systemd-analyze", "security", "--offline=true", "--threshold=20", unit]);
  });
});
