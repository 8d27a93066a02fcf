/**
 * The Helm guide's commands under a real kubelet, with TLS, users and backups. Each step prints its longest write gap.
 *
 * Programs: kubelet
 * Runs alone: it fails if the host changes meanwhile.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { stringify } from "yaml";
import { guide } from "../real/manual/shell.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { codeBlocks } from "../support/manual.ts";
import type { WriterReport } from "./chart-writer.ts";
import { startCluster } from "./node/cluster.ts";
import type { KubeNode } from "./node/kube-node.ts";
import { claimPath, createSharedClaim } from "./node/storage.ts";

const LIMIT_MS = 600_000;
const VALUES = {
  nodeSpreading: "preferred",
  resources: { requests: { cpu: "200m" } },
  // Longer timeouts, for a busy machine.
  extraEnv: ["DIAL", "COMMAND"].map((kind) => ({ name: `ETCDCTL_${kind}_TIMEOUT`, value: "20s" })),
  scaleDown: { admissionPolicy: true },
  serviceAccount: { create: true },
  tls: { existingSecret: "etcd-tls" },
  backup: { url: "/backup/etcd", existingClaim: "etcd-backup", restore: true },
};
const UPGRADE = "helm upgrade etcd contrib/helm/etcd-ts --reuse-values";
const [SCALE_DOWN, ROLL_BACK, CLEAR_ROLLBACK] = guide("helm", "Scale down") as [string, string, string];
const [DELETE_ONE, DELETE_ALL] = guide("helm", "Replace a member") as [string, string];

let node: KubeNode;
let writer: ReturnType<KubeNode["spawn"]> | undefined;
let reports: AsyncIterator<string>;
let isBroken = false;

const sh = (script: string | string[]): Promise<string> => node.sh(script, { timeoutMs: LIMIT_MS });
const memberList = (): Promise<string> => sh("kubectl exec etcd-0 -- etcdctl member list");

async function tellWriter(line: "check" | "pause"): Promise<WriterReport> {
  writer!.stdin!.write(`${line}\n`);
  const reply = await reports.next();
  assert.ok(!reply.done, "the writer has exited");
  return JSON.parse(reply.value) as WriterReport;
}

/** Waits for exactly `size` ready pods of the newest template, and checks that they are the members. */
async function settled(size: number): Promise<void> {
  const names = Array.from({ length: size }, (_, at) => `etcd-${at}`);
  const pods = names.map((name) => `pod/${name}`).join(" ");
  await sh("kubectl rollout status statefulset/etcd");
  await node.until(`kubectl wait --for=condition=Ready ${pods} && ! kubectl get pod etcd-${size}`, LIMIT_MS);
  const lines = (await node.until("kubectl exec etcd-0 -- etcdctl member list", LIMIT_MS)).trim().split("\n");
  assert.deepEqual(lines.map((line) => /started, (\S+), .*, false$/.exec(line)?.[1] ?? line).sort(), names);
}

/** Steps build on each other. `size`: the number of members afterwards. */
function step(name: string, size: number, act: () => Promise<unknown>): void {
  test(name, { timeout: LIMIT_MS }, async (t) => {
    assert.ok(!isBroken, "an earlier step has failed");
    isBroken = true;
    await act();
    await settled(size);
    const { acknowledged, lost, gapMsMax } = await tellWriter("check");
    assert.deepEqual(lost, []);
    t.diagnostic(`longest write gap ${(gapMsMax / 1000).toFixed(1)} s; ${acknowledged} writes so far`);
    isBroken = false;
  });
}

before(async () => {
  node = await startCluster();
  const authority = new CertificateAuthority("chart CA");
  const hosts = ["127.0.0.1", ...["etcd", "copy-etcd"].map((name) => `*.${name}-members.default.svc.cluster.local`)];
  const { cert, key } = authority.issue({ hosts });
  const values = [stringify(VALUES), ...codeBlocks("docs/guide/helm.md", { language: "yaml", heading: "Users" })];
  const files = { "ca.crt": authority.cert, "tls.crt": cert, "tls.key": key, "values.yaml": values.join("\n") };
  for (const [name, text] of Object.entries(files)) writeFileSync(node.hostPath(`/root/${name}`), text);
  await createSharedClaim(node, "etcd-backup");
  await sh([
    "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted",
    "kubectl create secret generic etcd-tls --from-file=ca.crt,tls.crt,tls.key",
    ...guide("helm", "Users"),
    "kubectl get secret etcd-root -o=jsonpath={.data.password} | base64 -d > password",
  ]);
});

after(async () => {
  writer?.stdin?.end();
  await node?.stop();
});

step("install", 3, async () => {
  const { code, stdout, stderr } = await node.run(guide("helm", "Install")[1]!.replace("REGISTRY", "localhost"), {
    timeoutMs: LIMIT_MS,
  });
  // doctor exits with 4 for warnings, such as a slow disk.
  assert.ok(code === 0 || code === 4, stdout + stderr);
  assert.doesNotMatch(stdout, /WARNING: auth|user name is empty/);
  assert.match(
    (await node.run("kubectl exec etcd-0 -- etcdctl --user= put a b")).stderr,
    /user name is empty|permission denied/,
  );
  writer = node.spawn(["node", "test/cluster/chart-writer.ts"], { cwd: "/opt/repository" });
  writer.stderr!.pipe(process.stderr);
  reports = createInterface(writer.stdout!)[Symbol.asyncIterator]();
});

step("3 to 5", 5, () => sh(guide("helm", "Upgrade and scale up")));
step("a rollback to 3", 3, () => sh(ROLL_BACK));
step("a rollback to 5, over the volumes of the removed members", 5, () => sh(ROLL_BACK));

step("a scale-down without the hook is refused", 5, async () => {
  for (const command of ["kubectl scale statefulset/etcd --replicas=2", `${UPGRADE} --set replicas=2 --no-hooks`])
    assert.match((await node.run(command)).stderr, /members must leave before their pods/);
});

step("5 to 3", 3, () => sh(SCALE_DOWN));

step("a deleted volume", 3, async () => {
  const members = await memberList();
  await sh(DELETE_ONE);
  await settled(3);
  assert.notEqual(await memberList(), members);
});

step("a damaged volume; no scale-down while its member is away", 3, async () => {
  const path = node.hostPath(`${await claimPath(node, "data-etcd-1")}/data/member/snap/db`);
  const members = await memberList();
  // The member's pod stays pending, and the hook's pod tolerates the cordon.
  await sh("kubectl cordon node1; kubectl delete pod etcd-1");
  const refused = await node.run(`${UPGRADE} --set 'replicas=2,scaleDown.wait=1s,tolerations[0].operator=Exists'`);
  assert.match(refused.stdout + refused.stderr, /must be healthy voters: etcd-1/);
  assert.equal(await memberList(), members);
  writeFileSync(path, readFileSync(path).fill(0x55, 2 * 4096));
  await sh("kubectl uncordon node1");
  await settled(3);
  assert.match(await sh("kubectl logs etcd-1"), /repaired this member/);
});

step("larger volumes", 3, async () => {
  await sh([
    `kubectl patch storageclass local --patch '{"allowVolumeExpansion":true}'`,
    ...guide("helm", "Enlarge the volumes"),
  ]);
  assert.match(await sh("kubectl get statefulset etcd -o=yaml"), /storage: 16Gi/);
});

step("a rolling restart", 3, () => sh("kubectl rollout restart statefulset/etcd"));

step("the console", 3, async () => {
  const commands = guide("helm", "Open the console")[0]!.trim().split("\n");
  const page = await sh([
    "trap 'kill $(jobs -p)' EXIT",
    ...commands.map(
      (command) =>
        `${command} >> console.log 2>&1 < /dev/null & until grep -q http://127 console.log; do kill -0 $!; sleep 1; done`,
    ),
    "curl -fsS --retry 30 --retry-delay 1 --retry-connrefused http://127.0.0.1:8080/",
  ]);
  assert.match(page, /<html/);
});

step("all volumes deleted", 3, async () => {
  const members = await memberList();
  // A backup lags by its interval, and need not contain later writes.
  await tellWriter("pause");
  await node.until(
    `kubectl exec etcd-0 -- etcdctl put tick tock
    for ip in $(kubectl get pods -l app.kubernetes.io/name=etcd-ts -o=jsonpath='{..podIP}'); do curl -s $ip:2381/metrics; done |
      awk '/^etcd_ts_backup_restorable_timestamp_seconds/ && $2 > ${Date.now() / 1000} { found = 1 } END { exit !found }'`,
  );
  await sh(DELETE_ALL);
  await settled(3);
  assert.notEqual(await memberList(), members);
});

step("a second release starts from a snapshot, and can be rolled back while it is down", 3, async () => {
  const settings = "replicas=1,tls.clientCertAuth=false,backup.url=/backup/copy,snapshot.existingClaim=etcd-backup";
  const ready = "kubectl rollout status statefulset/copy-etcd";
  const output = await sh([
    "kubectl exec etcd-0 -- etcdctl snapshot save /backup/saved.db",
    `helm install copy contrib/helm/etcd-ts --values values.yaml --set ${settings},snapshot.file=saved.db`,
    ready,
    "helm upgrade copy contrib/helm/etcd-ts --reuse-values --set image.tag=absent,image.pullPolicy=Never",
    "until kubectl get pod copy-etcd-0 | grep ErrImageNeverPull; do sleep 1; done",
    "helm rollback copy",
    ready,
    "kubectl exec copy-etcd-0 -- env -u ETCDCTL_CERT -u ETCDCTL_KEY etcdctl get tick",
  ]);
  assert.match(output, /tick\ntock\n$/);
});

test("steps in the wrong order neither split a cluster nor block Helm", { timeout: LIMIT_MS }, async () => {
  const install = "helm install etcd contrib/helm/etcd-ts --set nodeSpreading=preferred,resources.requests.cpu=50m";
  await tellWriter("pause");
  const notes = await sh([
    "helm uninstall etcd copy; kubectl create namespace other; kubectl config set-context --current --namespace other",
    `${install},replicas=1,scaleDown.wait=1s,readinessDelaySeconds=0`,
    "kubectl rollout status statefulset/etcd; kubectl exec etcd-0 -- etcdctl put key kept",
    "kubectl scale statefulset/etcd --replicas=3",
  ]);
  await settled(3);
  // The node has no kube-proxy, so the printed example dials a member in place of the Service.
  const example = /^kubectl .*<<EOF\n.*?\nEOF$/ms.exec(notes.slice(notes.indexOf("as this pod does")))![0];
  await sh([
    example.replace("etcd.other.svc", "etcd-0.etcd-members.other.svc.cluster.local"),
    "kubectl wait --timeout=5m --for=jsonpath={.status.phase}=Succeeded pod/etcd-example",
  ]);
  const stranger = "kubectl exec etcd-1 -- env -u ETCDCTL_CERT -u ETCDCTL_KEY etcdctl get key";
  assert.match((await node.run(stranger)).stderr, /certificate/);
  // With its old address in the DNS cache, no peer dials the new pod.
  await sh(["kubectl exec etcd-1 -- etcdctl endpoint health --cluster", DELETE_ONE.replaceAll("etcd-1", "etcd-0")]);
  await settled(3);
  assert.equal(await sh("kubectl exec etcd-0 -- etcdctl get key"), "key\nkept\n");

  await sh([
    ...guide("helm", "Users"),
    `${UPGRADE} --set replicas=3,auth.enabled=true,auth.rootPasswordSecret=etcd-root`,
  ]);
  await settled(3);
  assert.match((await node.run(ROLL_BACK)).stderr, /no member was removed/);
  await sh([CLEAR_ROLLBACK.replace("REVISION", "2"), UPGRADE, "helm uninstall etcd"]);
  assert.match((await node.run(`${install},replicas=1`)).stderr, /install with --set replicas=3/);
});
