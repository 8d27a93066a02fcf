/** A lost disk under a real API server: the member restarts empty, and the documented restore must not take that. */
import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listArchive } from "../../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../../src/recovery/backup/open-archive.ts";
import { freePort } from "../../support/free-port.ts";
import { pasted } from "../../support/pasted.ts";
import { until } from "../../support/until.ts";
import { OUR_ETCD, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, missingKubernetes } from "./control-plane.ts";

const options = { skip: missingKubernetes("1.38"), timeout: 600_000 };

test("after an empty restart the restore refuses, and its printed command brings the pod back", options, async (t) => {
  const folder = temporaryFolder("empty-restart");
  const url = `file://${folder.path}/backup`;
  const dataDir = join(folder.path, "data");
  const ports = { clientPort: await freePort(), peerPort: await freePort() };
  const start = (...flags: string[]) =>
    startMember({ command: OUR_ETCD, dataDir, args: ["--backup-url", url, ...flags], ...ports });
  let member = await start();
  let plane: ControlPlane | undefined;
  t.after(async () => {
    await plane?.close();
    await member.stop("SIGKILL");
    folder.remove();
  });
  const etcdServers = [`http://${member.endpoint}`];
  plane = await ControlPlane.start({
    version: "1.38",
    folder: join(folder.path, "plane"),
    etcdServers,
    withoutControllers: true,
  });
  await plane.until("the namespace exists", ["get", "namespace", "default"], () => true);
  plane.must(["create", "serviceaccount", "default"]);
  const uid = ["-o=jsonpath={.metadata.uid}"];
  const created = plane.must(["run", "nginx-pod", "--image=nginx", ...uid]);
  const readPod = ["etcdctl", "get", "/registry/pods/default/nginx-pod", "--from", url];
  await until(async () => (await pasted(readPod)).stdout.includes(created), "the pod is in the backup", 120_000);

  await member.stop("SIGKILL");
  rmSync(dataDir, { recursive: true });
  await assert.rejects(start(), /holds a backup/);
  member = await start("--backup-refuse-empty-start=false");
  const archive = await openArchive(url, { mayBeMissing: true });
  await until(
    async () => (await listArchive(archive)).lineage.heads.length === 2,
    "the empty life has a base",
    120_000,
  );
  await until(() => member.log().includes("does not continue the other data"));
  // The API server of Kubernetes 1.38 still serves the pod from its watch cache, so the test reads etcd directly.
  const stored = () => pasted(["etcdctl", "get", "/registry/pods/default/nginx-pod", "--endpoints", member.endpoint]);
  const empty = await stored();
  assert.deepEqual([empty.code, empty.stdout], [0, ""]);

  const peer = `http://127.0.0.1:${ports.peerPort}`;
  const flags = [
    `--data-dir=${dataDir}.new`,
    `--initial-cluster=default=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
  const refused = await pasted(["etcdutl", "backup", "restore", url, ...flags]);
  const commands = [...refused.stderr.matchAll(/^ +(etcdutl .*)$/gm)].map(([, command]) => command!);
  assert.deepEqual([refused.code, commands.length], [1, 2], refused.stderr);
  assert.equal((await pasted(commands[0]!)).code, 0);
  await member.stop();
  renameSync(dataDir, `${dataDir}.empty`);
  renameSync(`${dataDir}.new`, dataDir);
  member = await start();
  assert.ok((await stored()).stdout.includes(created));
  assert.equal(await plane.until("the pod is back", ["get", "pod", "nginx-pod", ...uid], () => true), created);

  await until(async () => (await pasted(readPod)).stdout.includes(created), "the choice is remembered", 120_000);
});
