/** We read what a real API server has encrypted with each provider, and it reads what we have encrypted. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { listAt } from "../../../src/apps/kubernetes/document.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { encryptionConfig } from "../../support/encryption.ts";
import { OUR_ETCD, repository, run, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";

/** For each provider, a kind and its item in the file. */
const PROVIDERS = [
  { provider: "aesgcm", kind: "Secret", apiVersion: "v1", resources: "secrets" },
  { provider: "aescbc", kind: "ConfigMap", apiVersion: "v1", resources: "configmaps" },
  { provider: "secretbox", kind: "Lease", apiVersion: "coordination.k8s.io/v1", resources: "*.coordination.k8s.io" },
];

testEachKubernetes("rewritten objects are readable", { timeout: 600_000 }, async (version, t) => {
  const folder = temporaryFolder("encrypted");
  const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "data") });
  const client = new EtcdClient({ endpoints: member.endpoint });
  let running: ControlPlane | undefined;
  t.after(async () => {
    await running?.close();
    await client.close();
    await member.stop("SIGKILL");
    folder.remove();
  });
  const resources = PROVIDERS.flatMap(({ provider, resources }) =>
    listAt(encryptionConfig([`${provider}/key1`], [resources]), "resources"),
  );
  const file = join(folder.path, "keys.json");
  writeFileSync(file, JSON.stringify({ ...(encryptionConfig([]) as object), resources }));
  const keys = `--encryption-provider-config=${file}`;
  const plane = (running = await ControlPlane.start({
    version,
    folder: join(folder.path, "plane"),
    etcdServers: [`http://${member.endpoint}`],
    withoutControllers: true,
    args: [keys],
  }));
  const etcdctl = (line: string): string => {
    const program = [process.execPath, join(repository, "dist/cli/etcdctl.js"), `--endpoints=${member.endpoint}`];
    const { code, stdout, stderr } = run([...program, "--command-timeout=60s", ...line.split(" "), keys]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };
  const create = (object: object): string =>
    plane.must(["create", "--validate=false", "-f", "-", "-o", "jsonpath={.metadata.uid}"], JSON.stringify(object));
  const owner = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "owner" } };
  const ownerReferences = [{ apiVersion: "v1", kind: "ServiceAccount", name: "owner", uid: create(owner) }];
  for (const { apiVersion, kind } of PROVIDERS) create({ apiVersion, kind, metadata: { name: "a", ownerReferences } });
  const objects = PROVIDERS.map(({ kind }) => `${kind}/a`);
  plane.must(["delete", "serviceaccount/owner", ...objects]);
  // The dependents must be rewritten to name this new owner.
  const uid = create(owner);
  etcdctl("undelete -n default --kind serviceaccount --name owner --controllers-restarted --yes");
  for (const { provider, kind } of PROVIDERS) {
    const key = `/registry/${kind.toLowerCase()}s/default/a`;
    assert.ok((await client.get(key))!.value.startsWith(`k8s:enc:${provider}:v1:key1:`));
    const served = JSON.parse(plane.must(["get", `${kind}/a`, "-o", "json", "--show-managed-fields"]));
    assert.equal(served.metadata.ownerReferences[0].uid, uid);
    assert.deepEqual(JSON.parse(etcdctl(`get ${key} --decode --show-secrets -w json --print-value-only`)), served);
  }
});
