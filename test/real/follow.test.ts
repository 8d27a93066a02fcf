/** A follower of stock etcd: older releases with users, wrong settings, and a source that is restored under it. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import type { FollowStatus } from "../../src/base/proto/follow-methods.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { pasted } from "../support/pasted.ts";
import { until } from "../support/until.ts";
import { backup } from "./archived.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { eventually, type Member, missing, OUR_ETCD, reference, startMember, temporaryFolder } from "./reference.ts";

const LIMIT_MS = 90_000;
type Release = "etcd" | "etcd-3.6" | "etcd-3.5";

/** The servers and clients of one test. A server's name decides its data directory and its ports. */
class Scene {
  readonly folder: string;
  readonly #ports: Map<string, Record<"clientPort" | "peerPort", number>> = new Map();
  readonly #members: Member[] = [];
  readonly #clients: EtcdClient[] = [];

  constructor(t: TestContext) {
    const { path, remove } = temporaryFolder("follow");
    this.folder = path;
    t.after(async () => {
      await Promise.all(this.#clients.map((client) => client.close()));
      await Promise.all(this.#members.map((member) => member.stop("SIGKILL")));
      remove();
    });
  }

  /** Starts a standby that demands the certificate that it shows to its source, except at a local URL. */
  async startWithTls(source: Record<"url" | "ca" | "cert" | "key", string>, readyPath?: string): Promise<Member> {
    const clientPort = await freePort();
    const args = [
      `--follow=${source.url}`,
      `--listen-client-urls=http://127.0.0.1:${clientPort},https://127.0.0.1:${await freePort()}`,
      ...[`--trusted-ca-file=${source.ca}`, `--cert-file=${source.cert}`, `--key-file=${source.key}`],
    ];
    const dataDir = join(this.folder, "copy");
    const member = await startMember({ command: OUR_ETCD, dataDir, readyPath, clientPort, args });
    this.#members.push(member);
    return member;
  }

  async start(name: string, command: readonly string[], readyPath?: string): Promise<Member> {
    if (!this.#ports.has(name)) this.#ports.set(name, { clientPort: await freePort(), peerPort: await freePort() });
    const member = await startMember({
      command,
      dataDir: join(this.folder, name),
      readyPath,
      ...this.#ports.get(name),
    });
    this.#members.push(member);
    return member;
  }

  peerUrl(name: string): string {
    return `http://127.0.0.1:${this.#ports.get(name)!.peerPort}`;
  }

  client({ endpoint }: Member, auth?: Record<"username" | "password", string>): EtcdClient {
    const client = new EtcdClient({ endpoints: endpoint, timeoutMs: LIMIT_MS, ...(auth && { auth }) });
    this.#clients.push(client);
    return client;
  }

  login(user: string, password: string): string[] {
    writeFileSync(join(this.folder, user), password);
    return [`--join-user=${user}`, `--join-password-file=${join(this.folder, user)}`];
  }
}

const stock = (release: Release): string[] => [reference(release)!, "--bcrypt-cost=4"];
const follower = ({ endpoint }: Member): string[] => [
  ...OUR_ETCD,
  `--follow=http://${endpoint}`,
  "--follow-check-interval=1s",
];
const contents = async (client: EtcdClient): Promise<unknown> => (await client.range({ prefix: "" })).kvs;
const revisionOf = async (client: EtcdClient): Promise<number> => (await client.range("none")).header.revision;

/** Stock etcd with kubeadm's kind of port at `url`, beside a plain one. */
async function sourceWithTls(
  t: TestContext,
  scene: Scene,
  gateway: "shared" | "off" | "apart" = "shared",
): Promise<{ member: Member } & Record<"url" | "ca" | "cert" | "key", string>> {
  const authority = new CertificateAuthority("test");
  const issued = authority.issue({ commonName: "etcd", hosts: ["127.0.0.1"] });
  const [ca, cert, key] = [authority.cert, issued.cert, issued.key].map((pem, i) => {
    writeFileSync(join(scene.folder, `${i}.pem`), pem);
    return join(scene.folder, `${i}.pem`);
  });
  const [clientPort, url] = [await freePort(), `https://127.0.0.1:${await freePort()}`];
  const tls = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`, "--client-cert-auth"];
  const plain = `http://127.0.0.1:${clientPort}`;
  const urls =
    gateway === "apart"
      ? [`--listen-client-urls=${url}`, `--listen-client-http-urls=${plain}`]
      : [`--listen-client-urls=${plain},${url}`];
  const args = [...tls, ...urls, `--enable-grpc-gateway=${gateway !== "off"}`];
  const member = await startMember({
    command: stock("etcd"),
    dataDir: join(scene.folder, "source"),
    clientPort,
    args,
  });
  t.after(() => member.stop("SIGKILL"));
  return { member, url, ca: ca!, cert: cert!, key: key! };
}

function untilStatus(
  copy: EtcdClient,
  holds: (status: FollowStatus) => boolean,
  limitMs = LIMIT_MS,
): Promise<FollowStatus> {
  const attempt = async (): Promise<FollowStatus> => {
    const status = (await copy.maintenance.followStatus())!;
    assert.ok(holds(status), JSON.stringify(status));
    return status;
  };
  return eventually(String(holds), attempt, limitMs);
}

/** The follower must find the source's own hash at the source's revision. */
async function untilEqual({ source, copy }: Record<"source" | "copy", EtcdClient>): Promise<FollowStatus> {
  const { hash, header } = await source.maintenance.hashKv();
  const status = await untilStatus(
    copy,
    ({ state, lastEqual }) =>
      state === "following" && lastEqual?.revision === header!.revision && lastEqual.hash === hash,
  );
  assert.deepEqual(await contents(copy), await contents(source));
  return status;
}

async function mustPaste(command: string): Promise<string> {
  const { code, stdout, stderr } = await pasted(command);
  assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
  return stdout;
}

async function followsWithUsers(release: Release, t: TestContext): Promise<void> {
  const scene = new Scene(t);
  const member = await scene.start("source", stock(release));
  const { auth } = scene.client(member);
  await auth.addRole("reader");
  await auth.grantPermission("reader", "read", { prefix: "" });
  for (const [user, role] of Object.entries({ root: "root", standby: "root", app: "reader" })) {
    await auth.addUser(user, "old");
    await auth.grantRole(user, role);
  }
  await auth.enable();
  const root = { username: "root", password: "old" };
  const source = scene.client(member, root);
  await source.put("before", "the first copy");

  const refused = (reason: string, flags: readonly string[]): Promise<void> =>
    assert.rejects(
      scene.start("copy", [...follower(member), ...flags]),
      new RegExp(`ended with 1:.*cannot follow: .*${reason}.*give a user with the root role`, "s"),
    );
  await refused("invalid user ID or password", scene.login("standby", "wrong"));
  await refused("permission denied", scene.login("app", "old"));

  const url = `file://${scene.folder}/archive`;
  const flags = [...scene.login("standby", "old"), `--backup-url=${url}`];
  const copyMember = await scene.start("copy", [...follower(member), ...flags]);
  const copy = scene.client(copyMember, root);
  await untilArchived(url, 2);
  const lease = await source.lease(600);
  await source.put("leased", "value", { lease: lease.id });
  for (let i = 0; i < 10; i++) await source.put(`key/${i}`, String(i));
  await source.delete({ prefix: "key/" });
  await untilEqual({ source, copy });
  await assert.rejects(copy.put("a", "b"), new RegExp(`read-only standby of http://${member.endpoint}`));

  await source.compact(await revisionOf(source), { physical: true });
  await source.put("after", "the compaction");
  const isCompacted = (): Promise<boolean> =>
    copy.range("before", { revision: 2 }).then(
      () => false,
      (error: Error) => /compacted/.test(error.message),
    );
  await until(isCompacted, "the copy is compacted", LIMIT_MS);
  // This also invalidates the follower's own token.
  scene.login("standby", "new");
  await source.auth.changePassword("standby", "new");
  await until(() => copyMember.log().includes("copied the users and roles"), "the users are copied", LIMIT_MS);
  const changed = { username: "standby", password: "new" };
  await assert.rejects(contents(scene.client(copyMember, { ...changed, password: "old" })), /invalid user ID or/);
  await source.put("after", "the new password");
  const { revision, snapshotsCopied } = await untilEqual({ source, copy: scene.client(copyMember, changed) });
  assert.equal(snapshotsCopied, 1);

  await untilArchived(url, revision);
  await backup("restore", url, "--member=default", `--data-dir=${scene.folder}/restored`);
  const restored = scene.client(await scene.start("restored", stock(release)), changed);
  assert.deepEqual(await contents(restored), await contents(source));
  assert.equal((await restored.leases.timeToLive(lease.id)).grantedTtlSeconds, 600);
  assert.ok((await restored.put("new", "write")).header.revision > 1e9);
}

interface Stopped extends Record<"source" | "copy", EtcdClient> {
  readonly scene: Scene;
  readonly command: readonly string[];
  readonly copyMember: Member;
  /** The contents of the copy, which the source has lost. */
  readonly kept: unknown;
}

/** Restores an old snapshot at the source's own URLs, which gives the same cluster ID. */
async function restoreSource(t: TestContext, flags: readonly string[]): Promise<Stopped> {
  const scene = new Scene(t);
  const member = await scene.start("source", stock("etcd"));
  const source = scene.client(member);
  const [snapshot, dataDir] = [join(scene.folder, "old.db"), join(scene.folder, "source")];
  const { clusterId } = (await source.put("old", "value")).header;
  await promisify(execFile)(reference("etcdctl")!, [`--endpoints=${member.endpoint}`, "snapshot", "save", snapshot]);
  const command = follower(member);
  const copyMember = await scene.start("copy", command);
  const copy = scene.client(copyMember);
  for (const key of ["lost/1", "lost/2"]) await source.put(key, "value");
  await untilEqual({ source, copy });
  const kept = await contents(copy);

  await member.stop("SIGKILL");
  rmSync(dataDir, { recursive: true });
  const peerUrl = scene.peerUrl("source");
  const identity = [`--initial-cluster=default=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const restore = ["snapshot", "restore", snapshot, `--data-dir=${dataDir}`, ...identity, ...flags];
  await promisify(execFile)(reference("etcdutl")!, restore);
  await scene.start("source", stock("etcd"));
  assert.equal((await source.range("old")).header.clusterId, clusterId);
  const { problem } = await untilStatus(copy, ({ state }) => state === "stopped");
  assert.match(problem, /the source was wiped or restored/);
  assert.deepEqual(await contents(copy), kept);
  assert.equal((await fetch(`http://${copyMember.endpoint}/livez`)).status, 200);
  return { scene, command, copyMember, source, copy, kept };
}

/** Both the log and `follow status` must print the command. */
async function printedChoice(member: Member, verb: "promote" | "reset"): Promise<string> {
  const { code, stdout } = await pasted(`etcdctl --endpoints=http://${member.endpoint} follow status`);
  assert.equal(code, 1);
  const [command] = new RegExp(`etcdctl .* follow ${verb}$`, "m").exec(stdout)!;
  const logged = `ETCDCTL_ENDPOINTS=http://${member.endpoint} etcdctl follow ${verb}`;
  assert.ok(member.log().includes(JSON.stringify(logged)), member.log());
  // One test pastes each form.
  return verb === "promote" ? command : logged;
}

async function opensInStockEtcd({ scene, copy, copyMember }: Stopped): Promise<void> {
  const { revision } = (await copy.put("promoted", "value")).header;
  const promoted = await contents(copy);
  await copyMember.stop();
  const opened = scene.client(await scene.start("copy", stock("etcd")));
  assert.deepEqual(await contents(opened), promoted);
  assert.equal((await opened.put("stock", "value")).header.revision, revision + 1);
}

describe("a follower of stock etcd", { concurrency: true, skip: missing("etcd", "etcdctl", "etcdutl") }, () => {
  for (const release of ["etcd-3.5", "etcd-3.6"] as const)
    test(`follows ${release} with users, which then serves a restore of its archive`, { skip: missing(release) }, (t) =>
      followsWithUsers(release, t),
    );

  test("stops at a restored source, also once that has overtaken it, and is promoted as printed", async (t) => {
    const stopped = await restoreSource(t, []);
    const { scene, source, copy, kept } = stopped;
    await stopped.copyMember.stop();
    await assert.rejects(scene.start("copy", OUR_ETCD), /ended with 1:.*start it with --follow again/s);
    for (const key of ["lost/1", "other/2", "other/3"]) await source.put(key, "value");
    const copyMember = await scene.start("copy", stopped.command, "/livez");
    await untilStatus(
      copy,
      ({ state, problem }) => state === "stopped" && problem.endsWith('"other/2", at revision 4'),
    );

    const output = await mustPaste(await printedChoice(copyMember, "promote"));
    assert.match(output, /^Promoted without verification.*from 4 to \d{11}/s);
    assert.deepEqual(await contents(copy), kept);
    await opensInStockEtcd({ ...stopped, copyMember });
  });

  test("stops at a source restored with --bump-revision, and is reset as printed", async (t) => {
    const stopped = await restoreSource(t, ["--bump-revision=1000000", "--mark-compacted"]);
    const { source, copy, copyMember } = stopped;
    await mustPaste(await printedChoice(copyMember, "reset"));
    await source.put("after", "the restore");
    const { revision } = await untilEqual({ source, copy });

    const output = await mustPaste(`etcdctl --endpoints=${copyMember.endpoint} follow promote`);
    assert.match(output, new RegExp(`^Promoted at revision ${revision}\\.`));
    await opensInStockEtcd(stopped);
  });

  test("is frozen during a snapshot over TLS, which holds up a defragmentation only until its deadline", async (t) => {
    const scene = new Scene(t);
    const { member, url, ca, cert, key } = await sourceWithTls(t, scene);
    const source = scene.client(member);
    // Well above the stream's window of 16 MiB, which the source still sends after the standby is frozen.
    for (let i = 0; i < 70; i++) await source.put(`key/${i}`, new Uint8Array(1e6));
    const copyMember = await scene.startWithTls({ url, ca, cert, key }, "/livez");
    await until(() => member.log().includes("sending database snapshot"), "the snapshot begins", LIMIT_MS);
    copyMember.process.kill("SIGSTOP");
    await source.maintenance.defragment();
    await source.put("after", "the defragmentation");
    assert.doesNotMatch(member.log(), /successfully sent database snapshot/);
    copyMember.process.kill("SIGCONT");
    const copy = scene.client(copyMember);
    // On a busy machine further snapshots miss their deadlines too, and the standby waits 40 s after each.
    await untilStatus(copy, ({ state }) => state === "following", 5 * LIMIT_MS);
    await untilEqual({ source, copy });
  });

  test("like backup run, warns only if stock etcd has no route that enforces a deadline", async (t) => {
    for (const [gateway, warnings] of [
      ["shared", 0],
      ["off", 1],
      ["apart", 0],
    ] as const) {
      const scene = new Scene(t);
      const { url, ca, cert, key } = await sourceWithTls(t, scene, gateway);
      const count = (text: string): number => text.match(/source with --listen-client-http-urls/g)?.length ?? 0;
      const copy = await scene.startWithTls({ url, ca, cert, key });
      assert.equal(count(copy.log()), warnings);
      const output = await mustPaste(
        `etcdctl --endpoints=${url} --cacert=${ca} --cert=${cert} --key=${key} backup run ${scene.folder}/archive 2>&1`,
      );
      assert.equal(count(output), warnings);
    }
  });

  test("refuses etcd's gRPC proxy and ours", async (t) => {
    const scene = new Scene(t);
    const member = await scene.start("source", stock("etcd"));
    for (const [program, ...words] of [[reference("etcd")!], OUR_ETCD]) {
      const endpoint = `127.0.0.1:${await freePort()}`;
      const flags = [`--endpoints=${member.endpoint}`, `--listen-addr=${endpoint}`, `--data-dir=${scene.folder}/proxy`];
      const proxy = spawn(program!, [...words, "grpc-proxy", "start", ...flags], { stdio: "ignore" });
      t.after(() => proxy.kill("SIGKILL"));
      await assert.rejects(
        scene.start("copy", follower({ ...member, endpoint })),
        /ended with 1:.*cannot follow: \S+ is a gRPC proxy/s,
      );
    }
  });

  test("names each URL that is no client URL of etcd, and is alive but not ready without a copy", async (t) => {
    const scene = new Scene(t);
    await scene.start("source", stock("etcd"));
    const web = createServer((_request, response) => response.end("<html>")).listen(0, "127.0.0.1");
    await once(web, "listening");
    t.after(() => web.close());
    const urls = [`http://127.0.0.1:${(web.address() as AddressInfo).port}`, scene.peerUrl("source")];
    const probes = `http://127.0.0.1:${await freePort()}`;
    const cluster = ProcessCluster.empty({ flags: [`--follow=${urls.join(",")}`, `--listen-metrics-urls=${probes}`] });
    t.after(() => cluster.close());
    const member = await cluster.plan("ours");
    cluster.spawn(member, "new");
    await until(() => cluster.log(member).includes("cannot follow"), "it logs the reason", LIMIT_MS);
    for (const url of urls)
      assert.match(cluster.log(member), new RegExp(`${url}: [^;]*not in HTTP/2[^;]*Set --follow to`));
    assert.equal((await fetch(`${probes}/livez`)).status, 200);
    for (const page of ["readyz", "health"]) {
      const response = await fetch(`${probes}/${page}`);
      assert.equal(response.status, 503);
      assert.match(await response.text(), /has no copy to serve yet/);
    }
  });
});
