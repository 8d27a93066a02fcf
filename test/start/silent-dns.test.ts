/**
 * A name server does not respond for the members that are down. The other members, whose names resolve, still find each
 * other, and their clients find them.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

const NAME_SERVER = "127.0.53.2";
const canMount = spawnSync("unshare", ["-m", "sh", "-c", "mount --bind /etc/hosts /etc/resolv.conf"]).status === 0;

test("three of five members form a cluster and serve etcdctl while DNS lookups of the other two hang", {
  skip: SKIP_WITHOUT_PROGRAM || (canMount ? false : "needs the right to mount over /etc/resolv.conf"),
  // The system's resolver gives up later than this.
  timeout: 90_000,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-dns-"));
  const silent = createSocket("udp4").bind(53, NAME_SERVER);
  const children: ChildProcess[] = [];
  const ends: Promise<unknown>[] = [];
  t.after(async () => {
    for (const child of children) child.kill("SIGKILL");
    await Promise.all(ends);
    silent.close();
    rmSync(folder, { recursive: true });
  });
  await once(silent, "listening");
  writeFileSync(join(folder, "hosts"), "127.0.0.1 c.test d.test e.test\n");
  writeFileSync(join(folder, "resolv.conf"), `nameserver ${NAME_SERVER}\noptions timeout:30 attempts:5\n`);
  const run = (...args: string[]) => {
    const script = 'mount --bind hosts /etc/hosts && mount --bind resolv.conf /etc/resolv.conf && exec "$@"';
    const child = spawn("unshare", ["-m", "sh", "-c", script, "sh", process.execPath, ...args], {
      cwd: folder,
      stdio: ["ignore", "pipe", "ignore"],
    });
    children.push(child);
    ends.push(once(child, "close"));
    return child;
  };
  const members = [];
  for (const name of "abcde") members.push({ name, client: await freePort(), peer: await freePort() });
  const cluster = members.map(({ name, peer }) => `${name}=http://${name}.test:${peer}`);
  for (const { name, client, peer } of members.slice(2))
    run(
      ...[SERVER_PROGRAM, `--name=${name}`, `--initial-cluster=${cluster.join()}`],
      ...[`--listen-client-urls=http://127.0.0.1:${client}`, `--advertise-client-urls=http://${name}.test:${client}`],
      ...[`--listen-peer-urls=http://127.0.0.1:${peer}`, `--initial-advertise-peer-urls=http://${name}.test:${peer}`],
    );
  const endpoints = members.map(({ name, client }) => `${name}.test:${client}`);
  const patience = ["--dial-timeout=80s", "--command-timeout=80s"];
  const put = run(
    join(repository, "dist/cli/etcdctl.js"),
    `--endpoints=${endpoints.join()}`,
    ...patience,
    "put",
    "k",
    "v",
  );
  // stdout ends when the program exits, which must not wait for the DNS responses either.
  assert.equal(await text(put.stdout), "OK\n");
});
