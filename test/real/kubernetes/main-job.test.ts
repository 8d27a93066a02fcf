/** The operator's main job under a real API server, with programs installed from a git URL. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { gitUrlOf } from "../git-url.ts";
import { ProcessCluster } from "../process-cluster.ts";
import { eventually, repository, temporaryFolder } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";

const execute = promisify(execFile);
const POD = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "nginx-pod" },
  spec: { containers: [{ name: "nginx", image: "nginx" }] },
};
const KEY = "/registry/pods/default/nginx-pod";
const GET_UID = ["get", "pod", "nginx-pod", "-o", "jsonpath={.metadata.uid}"];

type Etcdctl = (line: string) => Promise<string>;

/** Changes are refused until all members have been connected for 5 s. */
function changeMembers(etcdctl: Etcdctl, line: string): Promise<string> {
  return eventually(line, () => etcdctl(line), 60_000);
}

async function addMember(cluster: ProcessCluster, etcdctl: Etcdctl): Promise<void> {
  const member = await cluster.plan("ours");
  await changeMembers(etcdctl, `member add ${member.name} --peer-urls=${member.address.peerUrl}`);
  cluster.spawn(member, "existing");
  await cluster.ready();
}

/** Member IDs by name. */
async function startedMembers(etcdctl: Etcdctl): Promise<Map<string, string>> {
  const list = await eventually("member list", () => etcdctl("member list"));
  return new Map([...list.matchAll(/^(\w+), started, (\w+),/gm)].map(([, id, name]) => [name!, id!]));
}

testEachKubernetes(
  "a pod is inspected, backed up, restored, and outlives the replacement of a member",
  { timeout: 900_000 },
  async (version, t) => {
    const folder = temporaryFolder("main-job");
    const running: { close(): Promise<void> }[] = [];
    t.after(async () => {
      for (const each of running.reverse()) await each.close();
      folder.remove();
    });
    const cwd = join(folder.path, "operator");
    mkdirSync(cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    const url = gitUrlOf(repository, join(folder.path, "origin.git"));
    await execute("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", url], { cwd });

    const cluster = await ProcessCluster.start(["ours"], { ours: [join(cwd, "node_modules/.bin/etcd")] });
    running.push(cluster);
    const first = cluster.members[0]!;
    const env = { PATH: process.env.PATH, ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: first.url };
    const etcdctl: Etcdctl = async (line) =>
      (await execute(join(cwd, "node_modules/.bin/etcdctl"), line.split(" "), { cwd, env })).stdout;
    const startPlane = async (): Promise<ControlPlane> => {
      const args = ["--disable-admission-plugins=ServiceAccount"];
      const plane = await ControlPlane.start({
        version,
        folder: join(folder.path, "plane"),
        etcdServers: [first.url],
        args,
      });
      running.push(plane);
      return plane;
    };

    let plane = await startPlane();
    await plane.until("the namespace exists", ["get", "namespace", "default"], () => true);
    plane.must(["apply", "-f", "-"], JSON.stringify(POD));
    const uid = plane.must(GET_UID);
    assert.ok((await etcdctl("get / --prefix --keys-only")).split("\n").includes(KEY));
    const { kvs } = JSON.parse(await etcdctl(`get ${KEY} -w json`)) as { kvs: [{ value: string }] };
    assert.match(atob(kvs[0].value), new RegExp(`^k8s.*nginx-pod.*${uid}`, "s"));
    assert.match(await etcdctl("snapshot save backup.db"), /^Snapshot saved at backup\.db/);

    await plane.close();
    await cluster.stop(first, "SIGKILL");
    rmSync(first.dataDir, { recursive: true });
    await etcdctl("snapshot restore backup.db");
    renameSync(join(cwd, "default.etcd"), first.dataDir);
    cluster.spawn(first, "new");
    await cluster.ready();
    plane = await startPlane();
    assert.equal(plane.must(GET_UID), uid);

    // A restore without flags stores the default peer URL, and says to do this.
    await etcdctl(
      `member update ${(await startedMembers(etcdctl)).get(first.name)} --peer-urls=${first.address.peerUrl}`,
    );
    await addMember(cluster, etcdctl);
    await addMember(cluster, etcdctl);
    const dead = cluster.members[1]!;
    await cluster.stop(dead, "SIGKILL");
    await changeMembers(etcdctl, `member remove ${(await startedMembers(etcdctl)).get(dead.name)}`);
    cluster.forget(dead);
    await addMember(cluster, etcdctl);

    env.ETCDCTL_ENDPOINTS = cluster.members.at(-1)!.url;
    assert.deepEqual([...(await startedMembers(etcdctl)).keys()].sort(), ["m0", "m2", "m3"]);
    plane.must(["label", "pod", "nginx-pod", "survived=yes"]);
    assert.match(await etcdctl(`get ${KEY}`), new RegExp(`${uid}.*survived`, "s"));
  },
);
