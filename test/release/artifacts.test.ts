/**
 * Every file of a release works outside the checkout.
 *
 * Programs: etcd kubernetes
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { after, test } from "node:test";
import { must } from "../real/deploy/sandbox.ts";
import { repository, startMember, temporaryFolder } from "../real/reference.ts";
import { releaseFiles, type Unpacked, unpack, VERSION } from "./release-files.ts";

const files = releaseFiles();
const folder = temporaryFolder("release");
process.chdir(folder.path);
after(folder.remove);

async function servesPut({ directory, command }: Unpacked): Promise<void> {
  const versions = must([...command("etcd"), "--version"]);
  assert.ok(versions.endsWith(`etcd-ts: ${VERSION}\n`));
  const sbom = JSON.parse(readFileSync(files.amd64.replace(/tar\.gz$/, "cdx.json"), "utf8"));
  assert.equal(/^Git SHA: (.*)$/m.exec(versions)?.[1], sbom.metadata.component.properties[0].value);
  const member = await startMember({ command: command("etcd"), dataDir: join(directory, "data") });
  try {
    const etcdctl = [
      ...command("etcdctl"),
      `--endpoints=${member.endpoint}`,
      "--dial-timeout=1m",
      "--command-timeout=1m",
    ];
    assert.equal(must([...etcdctl, "put", "greeting", "hello"]), "OK\n");
    assert.equal(must([...etcdctl, "get", "greeting"]), "greeting\nhello\n");
  } finally {
    await member.stop();
  }
}

test("SHA256SUMS covers the package, the chart, both tarballs and their SBOMs", () => {
  const sboms = [files.amd64, files.arm64].map((path) => path.replace(/tar\.gz$/, "cdx.json"));
  const expected = [files.npm, files.chart, files.amd64, files.arm64, ...sboms].map((path) => `${basename(path)}: OK`);
  const checked = must(["sha256sum", "--check", files.checksums], { cwd: dirname(files.checksums) });
  assert.deepEqual(checked.trim().split("\n").sort(), expected.sort());
});

test("the npm package serves a put", async () => {
  const directory = join(folder.path, "npm");
  must(["npm", "install", "--global", `--prefix=${directory}`, "--no-audit", "--no-fund", files.npm]);
  await servesPut({ directory, command: (program) => [join(directory, "bin", program)] });
});

for (const [processor, arch] of [
  ["amd64", "x64"],
  ["arm64", "arm64"],
] as const) {
  test(`the ${processor} tarball serves a put, and its SBOM lists that processor's add-ons`, async () => {
    const unpacked = unpack(processor, folder.path);
    await servesPut(unpacked);
    const sbom = readFileSync(join(unpacked.directory, "sbom.cdx.json"), "utf8");
    assert.deepEqual(sbom.match(/(?<="name": "@(?:node-rs|yuuang)\/)[\w-]+-linux[\w-]+/g), [
      `bcrypt-linux-${arch}-gnu`,
      `ffi-rs-linux-${arch}-gnu`,
    ]);
  });
}

test("Helm accepts the chart, and renders it like its source with this version's image", () => {
  const values = ["--set=image.repository=localhost/etcd-ts,tls.existingSecret=tls"];
  must(["helm", "lint", "--strict", files.chart, ...values]);
  const render = (chart: string): string => must(["helm", "template", "store", chart, ...values]);
  assert.ok(render(files.chart).includes(`localhost/etcd-ts:${VERSION}`));
  assert.equal(render(files.chart), render(join(repository, "contrib/helm/etcd-ts")));
  const rules = must(["tar", "-xzOf", files.chart, "etcd-ts/files/prometheus-rules.yaml"]);
  assert.equal(rules, readFileSync(join(repository, "contrib/prometheus-rules.yaml"), "utf8"));
});
