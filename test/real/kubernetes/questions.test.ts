/** An operator's four questions under a real control plane with mutual TLS, each answered by a guide's command. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient } from "../../../src/client/index.ts";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import { pasted } from "../../support/pasted.ts";
import { archived } from "../archived.ts";
import { guide } from "../manual/shell.ts";
import { ProcessCluster } from "../process-cluster.ts";
import { eventually } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";

const https = (url: string): string => url.replace("http:", "https:");
const firstLine = (page: string, heading: string): string => guide(page, heading)[0]!.split("\n")[0]!;

testEachKubernetes("one command answers each question of an operator", { timeout: 600_000 }, async (version, t) => {
  const closers: (() => unknown)[] = [];
  t.after(async () => {
    for (const close of closers.reverse()) await close();
  });
  const cluster: ProcessCluster = ProcessCluster.empty({
    flagsOf: (at) => {
      const { url, address } = cluster.members[at]!;
      return [
        ...tlsFlags,
        `--backup-url=${archive}`,
        ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=${https(url)}`),
        ...["listen", "initial-advertise"].map((flag) => `--${flag}-peer-urls=${https(address.peerUrl)}`),
        `--initial-cluster=${cluster.members.map((each) => `${each.name}=${https(each.address.peerUrl)}`).join(",")}`,
      ];
    },
  });
  closers.push(() => cluster.close());
  const { folder } = cluster;
  const archive = `file://${folder}/archive`;
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const [current, old] = [new CertificateAuthority("current"), new CertificateAuthority("old")];
  const pair = (authority: CertificateAuthority, commonName: string): [cert: string, key: string] => {
    const { cert, key } = authority.issue({ commonName });
    return [file(`${commonName}.crt`, cert), file(`${commonName}.key`, key)];
  };
  const ca = file("ca.crt", current.cert + old.cert);
  const [member, root, apiServer] = [pair(current, "member"), pair(current, "root"), pair(old, "kube-apiserver")];
  const tlsFlags = [
    `cert-file=${member[0]}`,
    `key-file=${member[1]}`,
    `trusted-ca-file=${ca}`,
    "client-cert-auth",
  ].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
  for (let i = 0; i < 3; i++) await cluster.plan("ours");
  for (const each of cluster.members) cluster.spawn(each, "new");
  const urls = cluster.members.map(({ url }) => https(url));
  const paste = async (command: string, expectedCode?: number): Promise<string> => {
    const variables = `ETCDCTL_ENDPOINTS=${urls.join()} ETCDCTL_CACERT=${ca} ETCDCTL_CERT=${root[0]} ETCDCTL_KEY=${root[1]}`;
    const { code, stdout, stderr } = await pasted(`cd ${folder}; export ${variables}\n${command}`);
    if (expectedCode !== undefined) assert.equal(code, expectedCode, `${command}\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  await eventually("the cluster serves", () => paste("etcdctl endpoint health", 0));
  await archived(archive, 1);
  const plane = await ControlPlane.start({
    version,
    folder: `${folder}/plane`,
    etcdServers: urls,
    args: [`--etcd-cafile=${ca}`, `--etcd-certfile=${apiServer[0]}`, `--etcd-keyfile=${apiServer[1]}`],
    withoutLeaderElection: true,
  });
  closers.push(() => plane.close());

  await t.test("who loads etcd?", async () => {
    const reader = new EtcdClient({
      endpoints: urls[0]!,
      tls: { ca: current.cert, ...current.issue({ commonName: "report" }) },
    });
    let isReading = true;
    const reading = (async () => {
      while (isReading) await reader.range({ prefix: "/registry/" });
    })();
    // The first report of `top` comes 2 s after its start.
    await sleep(2000);
    const text = await paste(`${firstLine("inspect", "Who loads the cluster")} --count 1`, 0).finally(async () => {
      isReading = false;
      await reading;
      await reader.close();
    });
    assert.match(text, /CLIENT AND RESOURCES\n.* report at 127\.0\.0\.1 .*\/registry\/.*\n.* kube-apiserver at /);
  });

  await t.test("can the old CA be dropped?", async () => {
    const doctor = async (): Promise<string> => (await paste("etcdctl doctor")).replace(/\s+/g, " ");
    assert.match(await doctor(), /"old" \(.{24}\): needed by \d+ client connections \("kube-apiserver"/);
    file("ca.crt", current.cert);
    const late = await doctor();
    file("ca.crt", current.cert + old.cert);
    assert.match(late, /\[client-certificate-rejected\].*"kube-apiserver", issued by "CN=old"/);
    assert.doesNotMatch(late, /etcdutl (recover|backup restore|snapshot restore)/);
  });

  plane.must(["create", "clusterrolebinding", "debug", "--clusterrole=cluster-admin", "--user=guest"]);
  plane.must(["delete", "clusterrolebinding", "debug"]);
  const verify = guide("backup", "Prove that it restores")[0]!.replace("URL --identity backup-key.txt", archive);

  await t.test("does the backup restore?", async () => {
    const text = await paste(verify, 0);
    assert.match(text, /\d+ clusterrolebindings/);
    assert.match(text, /^OK: .* equals the cluster's$/m);
  });

  await t.test("what changed before the outage?", async () => {
    const history = firstLine("inspect", "What changed before the outage");
    const binding =
      /created +\S*clusterrolebindings\/debug +kubectl-create\n.*Z +\d+ +deleted +\S*clusterrolebindings\/debug/s;
    assert.match(await paste(history, 0), binding);
    for (const each of cluster.members) await cluster.stop(each, "SIGKILL");
    assert.match(await paste(`${history} --backup-url ${archive}`, 0), binding);
  });
});
