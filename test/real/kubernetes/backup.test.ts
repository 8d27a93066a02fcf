/** Point-in-time restore under a real API server, which keeps running with its caches. */
import assert from "node:assert/strict";
import { archived, backup } from "../archived.ts";
import { etcdctl, missing, OUR_ETCD, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";

const skip = missing("etcdctl");

testEachKubernetes(
  "a namespace that was deleted and compacted away returns with a restore to just before",
  {
    skip,
    timeout: 400_000,
  },
  async (version, t) => {
    const { path, remove } = temporaryFolder("kubernetes-backup");
    const url = `file://${path}/archive`;
    const command = [...OUR_ETCD, `--backup-url=${url}`];
    let member = await startMember({ command, dataDir: `${path}/old` });
    let plane: ControlPlane | undefined;
    t.after(async () => {
      await plane?.close();
      await member.stop("SIGKILL");
      remove();
    });
    const { endpoint, clientPort } = member;
    await archived(url, 1);
    plane = await ControlPlane.start({
      version,
      folder: `${path}/plane`,
      etcdServers: [`http://${endpoint}`],
      withoutLeaderElection: true,
    });
    plane.must(["create", "namespace", "shop"]);
    plane.must(["-n", "shop", "create", "configmap", "prices", "--from-literal=bread=3"]);
    const read = ["-n", "shop", "get", "configmap", "prices", "-o=json"];
    const prices = plane.must(read);
    const before = new Date().toISOString();

    plane.must(["delete", "namespace", "shop", "--wait=false"]);
    // Version 0 is served from the API server's cache.
    const cached = ["get", "--raw", "/api/v1/namespaces?resourceVersion=0"];
    await plane.until("the namespace is gone", cached, (text) => !text.includes('"shop"'));
    const { revision } = JSON.parse(etcdctl(endpoint, "get", "none", "-w=json")).header;
    etcdctl(endpoint, "compact", "--physical", String(revision));
    await archived(url, revision);
    await member.stop();

    await backup("restore", url, `--to-time=${before}`, `--data-dir=${path}/new`);
    member = await startMember({ command, dataDir: `${path}/new`, clientPort });
    await plane.until("the cache has the namespace again", cached, (text) => text.includes('"shop"'));
    await plane.until("its contents are as they were", read, (text) => text === prices);
    assert.equal(plane.must(["get", "namespace", "shop", "-o=jsonpath={.status.phase}"]), "Active");
    assert.equal((await archived(url, 1e9)).histories.length, 2);
    await backup("verify", url, "--replay");
  },
);
