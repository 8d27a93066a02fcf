/**
 * A follower beside three stock members under a real API server, with mutual TLS on all ports. The commands are those
 * of docs/guide/follow.md, with other addresses. The steps build on each other.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shellCommand } from "../../../src/base/text/shell-quote.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import { freePort } from "../../support/free-port.ts";
import { pasted } from "../../support/pasted.ts";
import { backup } from "../archived.ts";
import { guide } from "../manual/shell.ts";
import { ProcessCluster } from "../process-cluster.ts";
import { eventually, missing, OUR_ETCD, reference, startMember } from "../reference.ts";
import { ControlPlane, missingKubernetes } from "./control-plane.ts";

const LIMIT_MS = 120_000;
/** Keys that are no objects, expire, or are written by an API server that starts. */
const NOT_KEPT = /^\/registry\/(ranges|masterleases|peerserverleases|events|leases\/kube-system\/apiserver-)/;
const https = (url: string): string => url.replace("http:", "https:");
const skip = missing("etcd") || missingKubernetes("1.34");

test("a follower is the backup and the standby of Kubernetes' stock etcd", { skip, timeout: 600_000 }, async (t) => {
  const closers: (() => unknown)[] = [];
  t.after(async () => {
    for (const close of closers.reverse()) await close();
  });
  const cluster: ProcessCluster = ProcessCluster.empty({
    flagsOf: (at) => {
      const { url, address } = cluster.members[at]!;
      return [
        ...tlsFlags,
        ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=${https(url)}`),
        ...["listen", "initial-advertise"].map((flag) => `--${flag}-peer-urls=${https(address.peerUrl)}`),
        `--initial-cluster=${cluster.members.map((each) => `${each.name}=${https(each.address.peerUrl)}`).join(",")}`,
      ];
    },
  });
  closers.push(() => cluster.close());
  const { folder } = cluster;
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const authority = new CertificateAuthority("etcd");
  const server = authority.issue({ commonName: "member" });
  const { cert, key } = authority.issue({ commonName: "client", serverAuth: false });
  const paths = { ca: file("ca.crt", authority.cert), cert: file("client.crt", cert), key: file("client.key", key) };
  const tlsFlags = [
    `cert-file=${file("server.crt", server.cert)}`,
    `key-file=${file("server.key", server.key)}`,
    `trusted-ca-file=${paths.ca}`,
    "client-cert-auth",
  ].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
  const connect = (endpoints: string | string[]): EtcdClient => {
    const isTls = String(endpoints).startsWith("https:");
    const client = new EtcdClient({ endpoints, tls: isTls ? { ca: authority.cert, cert, key } : undefined });
    closers.push(() => client.close());
    return client;
  };

  for (let i = 0; i < 3; i++) await cluster.plan("real");
  for (const member of cluster.members) cluster.spawn(member, "new");
  const sourceUrls = cluster.members.map(({ url }) => https(url));
  const archive = `file://${folder}/archive`;
  const places = new Map([
    ["s3://bucket/prod", archive],
    ["/var/lib/", ""],
    ["http:", "https:"],
  ]);
  for (const [i, { address }] of cluster.members.entries()) places.set(`10.0.0.${i + 1}:2379`, address.client);
  for (const port of [12379, 12380, 22379, 22380]) places.set(`127.0.0.1:${port}`, `127.0.0.1:${await freePort()}`);
  // The member that members.md joins.
  places.set("127.0.0.1:2379", places.get("127.0.0.1:12379")!);
  const place = new RegExp([...places.keys()].join("|"), "g");
  const placed = (text: string): string => text.trim().replace(place, (found) => places.get(found)!);
  const printed = (heading: string): string => placed(guide("follow", heading)[0]!);
  const exports = `export ETCDCTL_CACERT=${paths.ca} ETCDCTL_CERT=${paths.cert} ETCDCTL_KEY=${paths.key}`;
  const paste = async (command: string, expectedCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await pasted(`${exports}\n${command}`);
    assert.equal(code, expectedCode, `${command}\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  const serve = (command: string): void => {
    const line = `exec ${command.replace(/^etcd/, shellCommand(OUR_ETCD))} ${shellCommand(tlsFlags)}`;
    const log = openSync(join(folder, "ours.log"), "a");
    const child = spawn("bash", ["-c", line], { cwd: folder, stdio: ["ignore", log, log] });
    const exited = once(child, "exit");
    closers.push(() => child.kill("SIGKILL") && exited);
  };

  const port = await freePort();
  const startPlane = async (etcdServers: string[], withoutControllers: boolean): Promise<ControlPlane> => {
    const args = [`--etcd-cafile=${paths.ca}`, `--etcd-certfile=${paths.cert}`, `--etcd-keyfile=${paths.key}`];
    const options = {
      folder: `${folder}/plane`,
      port,
      etcdServers,
      args,
      withoutControllers,
      supervisedControllers: 1,
    };
    const started = await ControlPlane.start(options);
    closers.push(() => started.close());
    return started;
  };
  serve(`${printed("Start")} --follow-check-interval=1s`);
  let plane = await startPlane(sourceUrls, false);
  const followerUrl = placed("https://127.0.0.1:12379");
  const [source, copy] = [connect(sourceUrls), connect(followerUrl)];
  const revisionOf = async (client: EtcdClient): Promise<number> => (await client.range("none")).header.revision;
  const contents = async (client: EtcdClient) => (await client.range({ prefix: "" })).kvs;
  const readShop = ["-n=shop", "get", "configmap/prices", "secret/till", "-o=jsonpath={..data}"];
  let shop = "";

  await t.test("a namespace that was deleted and compacted away returns from the follower's archive", async () => {
    await eventually("it follows", () => paste(printed("Check it")), LIMIT_MS);
    await untilArchived(archive, await revisionOf(source));
    plane.must(["create", "namespace", "shop"]);
    plane.must(["-n=shop", "create", "configmap", "prices", "--from-literal=bread=3"]);
    plane.must(["-n=shop", "create", "secret", "generic", "till", "--from-literal=code=1234"]);
    shop = plane.must(readShop);
    plane.must(["delete", "namespace", "shop", "--wait=false"]);
    await plane.until("it is gone", ["get", "namespace", "shop", "--ignore-not-found"], (text) => text === "");
    plane.must(["create", "configmap", "later"]);
    const revision = await revisionOf(source);
    await untilArchived(archive, revision);
    await source.compact(revision, { physical: true });
    const undelete = printed("Use the copy");
    await paste(undelete.replace(/--from=\S+/, ""), 1);
    assert.match(await paste(undelete), /\/registry\/secrets\/shop\/till/);
    await paste(`${undelete} --yes`);
    assert.equal(plane.must(readShop), shop);
    assert.equal(plane.must(["get", "namespace", "shop", "-o=jsonpath={.status.phase}"]), "Active");
    const compared = async (): Promise<string> => {
      const status = await paste(printed("Check it"));
      assert.ok(Number(/^Last equal: +revision (\d+), hash \d+/m.exec(status)?.[1]) > revision, status);
      return status;
    };
    assert.match(await eventually("the hashes are equal", compared, LIMIT_MS), / and 1 snapshots/);
  });

  await t.test("it is promoted only once the API server has stopped, and keeps the revision", async () => {
    assert.match(await paste(printed("Promote"), 1), /not promoted: the source still takes writes/);
    await plane.close();
    // The guide says to repeat the command while the API server's leases expire.
    assert.match(
      await eventually("it is promoted", () => paste(printed("Promote")), LIMIT_MS),
      /^Promoted at revision/,
    );
  });
  const revision = await revisionOf(copy);
  const { kvs } = await source.range({ prefix: "" }, { revision });
  assert.deepEqual(await contents(copy), kvs);
  await Promise.all(cluster.running.map((member) => cluster.stop(member, "SIGKILL")));
  // It takes 10 s to become a voter.
  serve(placed(guide("members", "Add a member")[0]!));

  await t.test("under an API server on the follower, every object has its old resourceVersion", async () => {
    plane = await startPlane([followerUrl], true);
    const kinds = plane.must(["api-resources", "--verbs=list,watch", "-o=name"]).trim().replaceAll("\n", ",");
    const columns = "-o=custom-columns=:metadata.name,:metadata.resourceVersion";
    const served = new Set(plane.must(["get", kinds, "-A", columns]).replace(/ +/g, " ").split("\n"));
    const objects = kvs.filter((kv) => kv.key.startsWith("/registry/") && !NOT_KEPT.test(kv.key));
    assert.ok(objects.length > 150, `${objects.length} objects`);
    const changed = objects.filter((kv) => !served.has(`${kv.key.split("/").at(-1)} ${kv.modRevision}`));
    assert.deepEqual(
      changed.map((kv) => kv.key),
      [],
    );
    assert.equal(plane.must(readShop), shop);
    plane.must(["-n=shop", "create", "configmap", "promoted"]);
  });

  await t.test("stock etcd serves a restore of the archive", async () => {
    await untilArchived(archive, revision);
    const dataDir = `${folder}/restored`;
    await backup(
      "restore",
      archive,
      `--to-revision=${revision}`,
      "--initial-cluster=default=http://localhost:2380",
      `--data-dir=${dataDir}`,
    );
    const member = await startMember({ command: [reference("etcd")!], dataDir });
    closers.push(() => member.stop("SIGKILL"));
    assert.deepEqual(await contents(connect(member.endpoint)), kvs);
  });

  await t.test("another member joins it, and has the same hash", async () => {
    const joiner = connect(placed("https://127.0.0.1:22379"));
    const joined = await eventually("it serves", () => revisionOf(joiner), LIMIT_MS);
    const { members } = await copy.cluster.list({ linearizable: true });
    assert.deepEqual(members.map(({ name, isLearner }) => `${name} ${isLearner}`).sort(), ["b false", "standby false"]);
    const [own, theirs] = await Promise.all(
      [copy, joiner].map((each) => each.maintenance.hashKv({ revision: joined })),
    );
    assert.equal(theirs!.hash, own!.hash);
    assert.equal(await joiner.count("/registry/configmaps/shop/promoted"), 1);
  });
});
