import assert from "node:assert/strict";
import { test } from "node:test";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { runServerCommand } from "../../../test/support/server-command.ts";
import { utf8 } from "../../base/bytes.ts";
import { sharedAuthority } from "./shared-authority.ts";

const [root, other, namesake] = ["root", "other", "root"].map((name) => new CertificateAuthority(name));
const middle = new CertificateAuthority("middle", root);
const lower = new CertificateAuthority("lower", middle);
const FLAGS = ["client", "peer"].flatMap((side) => {
  const prefix = side === "peer" ? "--peer-" : "--";
  const files = ["cert", "key", "trusted-ca"].map((file) => `${prefix}${file}-file=${side}-${file}`);
  return [...files, `--listen-${side}-urls=https://127.0.0.1:${side.length}`];
});

type Bundle = readonly (CertificateAuthority | undefined)[];

function run(clients: Bundle, peers: Bundle, ...flags: string[]) {
  const files: Record<string, string> = {};
  for (const [side, bundle] of Object.entries({ client: clients, peer: peers })) {
    const { cert, key } = bundle[0]!.issue({ hosts: ["127.0.0.1", "localhost"] });
    const authorities = bundle.map((each) => each!.cert).join("");
    Object.assign(files, { [`${side}-cert`]: cert, [`${side}-key`]: key, [`${side}-trusted-ca`]: authorities });
  }
  const readFile = (path: string): Uint8Array => utf8(files[path] ?? "secret");
  const urls = ["--advertise-client-urls=https://127.0.0.1:6", "--initial-advertise-peer-urls=https://127.0.0.1:4"];
  return { ...runServerCommand({ args: ["--name=a", ...FLAGS, ...urls, ...flags] }, readFile), readFile };
}

function isShared(...given: Parameters<typeof run>): boolean {
  const { command, readFile } = run(...given);
  assert.ok(command.kind === "start");
  return sharedAuthority(command.config, readFile) !== undefined;
}

test("a client's certificate is reported as valid for peers if a peer CA has signed the client CA", () => {
  assert.equal(isShared([root], [root]), true, "one CA in two files");
  assert.equal(isShared([root], [other, root]), true, "bundles that overlap");
  assert.equal(isShared([middle], [root]), true, "an intermediate under the peers' CA");
  assert.equal(isShared([lower], [root, middle]), true);
  assert.equal(isShared([root], [other]), false);
  assert.equal(isShared([root], [namesake]), false, "another key under the same name");
  assert.equal(isShared([root], [middle]), false, "the peers trust only their own intermediate");
  assert.equal(isShared([root], [root], "--peer-cert-allowed-cn=member"), false);
  assert.equal(isShared([root], [root], "--peer-cert-allowed-hostname=localhost"), false);
  assert.equal(isShared([root], [root], "--trusted-ca-file="), false, "clients have no certificates");
});

test("--check-config fails on a shared CA only if the settings imply that authentication is used", () => {
  const check = (...flags: string[]) => run([root], [root], "--check-config", ...flags);
  const kubeadm = check();
  // The files exist only in the fake `readFile`, so the check that loads them from disk reports errors.
  assert.doesNotMatch(kubeadm.stderr, /warning/);
  assert.match(kubeadm.stdout, /\n# If authentication is enabled, a client's certificate would pass as a peer's/);
  const { stderr } = check("--join-cert=client-cert", "--join-key=client-key");
  assert.match(stderr, /^warning: a client's certificate would pass as a peer's.* CA "root"/);
  assert.match(check("--auth-root-password-file=p").stderr, /would pass as a peer's/);
  assert.doesNotMatch(check("--auth-root-password-file=p", "--peer-cert-allowed-cn=m").stderr, /would pass/);
});
