/** etcdctl as operators type it: ordinary input is accepted, and failures name the cause and the next step. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { hostUrl, startEtcd } from "../../src/start/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const folder = scratchFolder();
const PROGRAM = join(repository, "dist/cli/etcdctl.js");

async function etcdctl(
  endpoints: string,
  line: string,
  stdin: string | Uint8Array = "",
): Promise<{ stdout: string; stderr: string; code: unknown }> {
  const env = { PATH: process.env.PATH, ETCDCTL_API: "3" };
  const child = spawn(process.execPath, [PROGRAM, `--endpoints=${endpoints}`, ...line.split(" ")], {
    cwd: folder,
    env,
    timeout: 60_000,
  });
  child.stdin.on("error", () => undefined).end(stdin);
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { stdout, stderr, code };
}

test("snapshot status and restore do the work and ignore connection flags", async () => {
  await using etcd = await startEtcd();
  await etcdctl(etcd.clientUrl, "put key value");
  assert.equal((await etcdctl(`${etcd.clientUrl}/,`, "snapshot s backup.db")).code, 0);
  assert.match((await etcdctl(etcd.clientUrl, "snapshot status backup.db -w json")).stdout, /"revision":2,/);
  const { code, stderr } = await etcdctl(etcd.clientUrl, "--cacert absent.pem snapshot restore backup.db");
  assert.equal(code, 0, stderr);
  assert.match(stderr, /marking revision compacted/);
  const again = await etcdctl(etcd.clientUrl, "--data-dir default.etcd snapshot restore backup.db");
  assert.equal(again.code, 1);
  assert.match(again.stderr, /not empty.*\nHint: it contains "member"/);
  await using restored = await startEtcd({ dataDir: join(folder, "default.etcd") });
  assert.equal((await etcdctl(restored.clientUrl, "get key")).stdout, "key\nvalue\n");
});

test("the backup command of etcd 3.5 names its successor", async () => {
  const { code, stderr } = await etcdctl("", "backup --data-dir a --backup-dir b");
  assert.equal(code, 1);
  assert.match(stderr, /\nHint: etcd 3.6 removed .*`etcdctl snapshot save`\.\n$/);
});

test("endpoint lists may have spaces, a trailing comma and slashes, and sizes may have units", async () => {
  await using etcd = await startEtcd();
  const list = ` ${etcd.clientUrl}/ , 127.0.0.1:${etcd.port}/ ${etcd.clientUrl},`;
  const { stdout, code } = await etcdctl(list, "endpoint status -w json");
  assert.deepEqual([code, JSON.parse(stdout).length], [0, 3]);
  assert.match((await etcdctl(list, "put a --max-request-bytes=1KiB", "x".repeat(2000))).stderr, /vs\. 1024/);
  assert.equal((await etcdctl("", "endpoint health")).code, 2);
});

test("txn needs no blank lines after its last request, but refuses input that ends before any", async () => {
  await using etcd = await startEtcd();
  for (const [input, expected] of [
    ['mod("a") = "0"\n\nput a 1\n', "SUCCESS\n\nOK\n"],
    ['\ufeffmod("a") = "0"\r\n\r\nput a 2\r\n\r\nget a', "FAILURE\n\na\n1\n"],
  ])
    assert.deepEqual(await etcdctl(etcd.clientUrl, "txn", input), { stdout: expected, stderr: "", code: 0 });
  const utf16 = Buffer.from("\ufeff\r\nput a Ċ\r\nget a\r\n", "utf16le");
  assert.equal((await etcdctl(etcd.clientUrl, "txn", utf16)).stdout, "SUCCESS\n\nOK\n\na\nĊ\n");
  for (const input of ['mod("a") = "0"\n\nput a 3\n', "\nput a 3\n"])
    assert.match((await etcdctl(etcd.clientUrl, "txn", input.replace(/./gs, "$&\0"))).stderr, /as in UTF-16/);
  const { stderr, code } = await etcdctl(etcd.clientUrl, "txn", 'mod("a") = "0"\n\n');
  assert.equal(code, 3);
  assert.match(stderr, /^Error: EOF\nHint: .*nothing was sent.*\n$/);
});

test("a deadline keeps etcd's line and exit code, and one hint names its cause", async () => {
  const authority = new CertificateAuthority("test");
  const { cert, key } = authority.issue({ hosts: ["127.0.0.1"] });
  const write = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const files = {
    certFile: write("cert", cert),
    keyFile: write("key", key),
    trustedCaFile: write("ca", authority.cert),
  };
  await using secure = await startEtcd({
    config: { listenClientUrls: [hostUrl("https", "127.0.0.1:0")], clientTls: { ...files, clientCertAuth: true } },
  });
  await using plain = await startEtcd();
  const cases = [
    [`127.0.0.1:${await freePort()}`, "get a", "is not listening"],
    ["127.0.0.1", "get a", "is not an address"],
    [`https://127.0.0.1:${plain.port}`, "get a --cacert=ca", "Try http://"],
    [`127.0.0.1:${secure.port}`, "get a", "expects? TLS"],
    [secure.clientUrl, "get a", "its CA with --cacert"],
    [secure.clientUrl, "get a --cacert=ca", "client certificate"],
    [`https://localhost:${secure.port}`, "get a --cacert=ca", "for another name"],
  ] as const;
  await Promise.all(
    cases.map(async ([endpoint, line, cause]) => {
      const { code, stderr } = await etcdctl(endpoint, line);
      assert.equal(code, 1);
      assert.match(stderr, new RegExp(`\\nError: context deadline exceeded\\nHint: .*${cause}.*\\n$`));
    }),
  );
});

test("snapshot save and txn give up when they cannot connect, and watch says why it waits", async (t) => {
  let dials = 0;
  const server = createServer((socket) => {
    dials++;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const dead = `127.0.0.1:${await freePort()}`;
  const watch = spawn(process.execPath, [PROGRAM, `--endpoints=${dead}`, "watch", "a"]);
  t.after(() => watch.kill("SIGKILL"));
  let said = "";
  watch.stderr.on("data", (chunk) => {
    said += String(chunk);
  });
  const [save, txn] = await Promise.all([
    etcdctl(`127.0.0.1:${(server.address() as AddressInfo).port}`, "snapshot save never.db"),
    etcdctl(dead, "txn", "\nget a\n"),
  ]);
  assert.deepEqual([save.code, txn.code, existsSync(join(folder, "never.db.part"))], [5, 1, false]);
  assert.match(save.stderr, /Hint: .*closed the connection/);
  assert.ok(dials > 1 && dials <= 11, `${dials} dials`);
  await until(() => /Hint: still trying to connect.*not listening/.test(said));
  assert.equal(watch.exitCode, null);
});

test("a full database produces a hint to run doctor on the same endpoint, and no mutating command", async () => {
  await using etcd = await startEtcd({ config: { quotaBackendBytes: 100_000 } });
  const { code, stderr } = await etcdctl(etcd.clientUrl, "put a", "x".repeat(200_000));
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^Error: etcdserver: mvcc: database space exceeded\nHint: [^`]*quota[^`]*disk[^`]*`etcdctl --endpoints=\S+ doctor`[^`]*\n$/,
  );
});

test("adding a second voter warns of the quorum, and adding a learner does not", async () => {
  await using etcd = await startEtcd({ config: { strictReconfigCheck: false } });
  const add = async (words: string): ReturnType<typeof etcdctl> =>
    etcdctl(etcd.clientUrl, `member add ${words} --peer-urls=http://127.0.0.1:${await freePort()}/`);
  assert.equal((await add("b --learner")).stderr, "");
  const { code, stderr } = await add("c");
  assert.equal(code, 0);
  assert.match(stderr, /^Warning: the quorum is now 2 of 2 voting members, and only 1 /);
});

test("removing a member warns only if too few of the others run", async (t) => {
  const cluster = await LocalCluster.start(4, { strictReconfigCheck: false });
  t.after(() => cluster.close());
  const rows = (await etcdctl(cluster.members.map(({ clientUrl }) => clientUrl).join(), "endpoint status -w json"))
    .stdout;
  const statuses = [...rows.matchAll(/"member_id":(\d+).*?"leader":(\d+)/g)].map(([, id, leader], at) => ({
    id,
    leader,
    at,
  }));
  const { clientUrl } = cluster.members[statuses.find(({ id, leader }) => id === leader)!.at]!;
  const [dead, first, second] = statuses.filter(({ id, leader }) => id !== leader);
  await cluster.stopMember(dead!.at);
  assert.equal((await etcdctl(clientUrl, `member remove ${BigInt(first!.id!).toString(16)}`)).stderr, "");
  const { code, stderr } = await etcdctl(clientUrl, `member remove ${BigInt(second!.id!).toString(16)}`);
  assert.equal(code, 0);
  assert.match(stderr, new RegExp(`Warning: the quorum is now 2 of 2 .*Start ${cluster.members[dead!.at]!.name};`));
});
