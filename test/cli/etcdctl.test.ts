/**
 * `etcdctl` under mistakes in scripts: empty variables and odd settings. `test/real/etcdctl-*.test.ts` compare it with
 * etcd's etcdctl.
 */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, open, readFile, writeFile } from "node:fs/promises";
import { connect as connectHttp2, createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { takeLock } from "../../src/base/io/node/file-lock.ts";
import { EtcdClient, op } from "../../src/client/index.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { etcdPart } from "../support/etcd-part.ts";
import { repository } from "../support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

const skip = SKIP_WITHOUT_PROGRAM;
let etcd: Etcd;

before(async () => {
  etcd = await startEtcd();
});
after(() => etcd.close());

interface Ended {
  readonly stdout: string;
  readonly stderr: string;
  readonly code: number | null;
}

function etcdctl(args: readonly string[], env: Readonly<Record<string, string>> = {}, to = etcd.port): Promise<Ended> {
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=127.0.0.1:${to}`];
  return run(process.execPath, [...program, ...args], env);
}

/**
 * Runs a shell script that can call `etcdctl`. Unlike Node, a shell can pass any byte in an argument, as in `$(printf
 * '\\377')`.
 */
function shell(script: string): Promise<Ended> {
  const program = `'${process.execPath}' '${join(repository, "dist/cli/etcdctl.js")}'`;
  return run("sh", ["-c", `etcdctl() { ${program} "$@"; }\n${script}`], {
    ETCDCTL_ENDPOINTS: `127.0.0.1:${etcd.port}`,
  });
}

async function run(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): Promise<Ended> {
  const child = spawn(program, args, { env: { PATH: process.env.PATH, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  const code = new Promise<number | null>((resolve) => child.once("close", resolve));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  return { stdout, stderr, code: await code };
}

test("lock and watch reject an empty string as their program, and the lock is released", { skip }, async () => {
  assert.deepEqual(await etcdctl(["lock", "door", ""]), { stdout: "", stderr: "Error: exec: no command\n", code: 1 });
  assert.deepEqual(await etcdctl(["get", "door/", "--prefix"]), { stdout: "", stderr: "", code: 0 });
  await etcdctl(["put", "key", "value"]);
  const { stderr, code } = await etcdctl(["watch", "key", "--rev=1", "--", ""]);
  assert.deepEqual([stderr, code], ['command [""] error (exec: no command)\n', 1]);
});

test("a lock is released if its program cannot be started", { skip }, async () => {
  const program = `${process.execPath}/program`;
  const stderr = `Error: fork/exec ${program}: not a directory\n`;
  assert.deepEqual(await etcdctl(["lock", "door", program]), { stdout: "", stderr, code: 1 });
  assert.deepEqual(await etcdctl(["get", "door/", "--prefix"]), { stdout: "", stderr: "", code: 0 });
});

for (const status of [0, 7]) {
  test(`lock exits after its program ended with ${status} even if the cluster is down, because the lock expires by itself`, {
    skip,
    timeout: 30_000,
  }, async () => {
    const other = await startEtcd();
    // The program runs until its connection ends.
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const program = `require("net").connect(${(server.address() as AddressInfo).port}, "127.0.0.1").resume()`;
    const command = [process.execPath, "-e", `${program}; process.exitCode = ${status}`];
    const ended = run(
      process.execPath,
      [join(repository, "dist/cli/etcdctl.js"), "lock", "--ttl=2", "--", "door", ...command],
      { ETCDCTL_ENDPOINTS: `127.0.0.1:${other.port}` },
    );
    const [held] = (await once(server, "connection")) as [Socket];
    await other.close();
    held.end();
    server.close();
    const { stderr, code } = await ended;
    const expected = status === 0 ? ["Error: context deadline exceeded", 1] : ["Error: exit status 7", 7];
    assert.deepEqual([etcdPart(stderr).split("\n").at(-2), code], expected);
  });
}

/** Interrupts etcdctl while a call of `method` waits for its response, which arrives a moment later or never. */
async function interruptedAt(method: string, isAnswered: boolean, args: readonly string[]): Promise<Ended> {
  const upstream = connectHttp2(etcd.clientUrl);
  let isFirst = true;
  const server = createHttp2Server().on("stream", async (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => undefined);
    if (isFirst && headers[":path"] === `/etcdserverpb.KV/${method}`) {
      isFirst = false;
      child.kill("SIGTERM");
      if (!isAnswered) return;
      await delay(500);
    }
    if (stream.destroyed) return;
    const call = upstream.request(headers).on("error", () => undefined);
    call.once("response", (head) => {
      if (stream.destroyed) return;
      stream.respond(head, { waitForTrailers: true });
      stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      call.pipe(stream);
    });
    stream.pipe(call);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoints = `--endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`;
  const program = [join(repository, "dist/cli/etcdctl.js"), endpoints, ...args];
  const child = spawn(process.execPath, program, { timeout: 10_000, killSignal: "SIGKILL" });
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  upstream.destroy();
  server.close();
  return { stdout, stderr, code: code as number | null };
}

const CANCELED: Ended = { stdout: "", stderr: "Error: context canceled\n", code: 1 };

test("lock does not start its program after a signal that arrived while it requested the lock", { skip }, async () => {
  assert.deepEqual(await interruptedAt("Txn", true, ["lock", "gate", "echo", "ran"]), CANCELED);
});

test("lock and elect exit on a signal even during a pending call, and leave the queue", { skip }, async () => {
  assert.deepEqual(await interruptedAt("Range", false, ["lock", "hall"]), CANCELED);
  assert.deepEqual(await interruptedAt("Range", false, ["elect", "hall", "me"]), CANCELED);
  assert.deepEqual(await interruptedAt("Range", false, ["elect", "-l", "hall"]), { stdout: "", stderr: "", code: 0 });
  assert.equal((await etcdctl(["get", "hall/", "--prefix"])).stdout, "");
});

test("watch -i reports other keys while the program of a watch runs", { skip }, async () => {
  const child = spawn(process.execPath, [join(repository, "dist/cli/etcdctl.js"), "watch", "-i"], {
    env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: `127.0.0.1:${etcd.port}` },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const kill = setTimeout(() => child.kill("SIGKILL"), 20_000);
  const done = join(etcd.dataDir, "done");
  let said = "";
  const until = async (text: string): Promise<void> => {
    for await (const piece of child.stdout.iterator({ destroyOnReturn: false })) {
      said += String(piece);
      if (said.includes(text)) return;
    }
    assert.fail(`waited for ${text}; heard: ${said}`);
  };
  child.stdin.write(`watch slow --rev=1 -- sh -c 'until [ -e ${done} ]; do sleep 0.05; done; echo "it ran"'\n`);
  await etcdctl(["put", "slow", "1"]);
  await until("PUT\nslow\n1\n");
  await etcdctl(["put", "quick", "2"]);
  child.stdin.write("watch quick --rev=1\n");
  await until("PUT\nquick\n2\n");
  await writeFile(done, "");
  await until("it ran\n");
  clearTimeout(kill);
  child.kill();
});

test("an input line of watch -i includes every byte up to its newline", { skip }, async () => {
  const input = "no\\rsuch\\377\\nwatch";
  const { stdout } = await shell(`printf '${input}' | etcdctl watch -i 2>&1 | LC_ALL=C tr '\\377' '#'`);
  const refused = "Invalid command no\rsuch# (only support watch)\n";
  assert.equal(etcdPart(stdout), `${refused}Error: error reading watch request line: EOF\n`);
});

test("a non-boolean ETCDCTL_INSECURE_TRANSPORT sends nothing in plaintext", {
  skip,
}, async () => {
  const { stdout, code } = await etcdctl(["get", "none", "--command-timeout=500ms"], {
    ETCDCTL_INSECURE_TRANSPORT: "no",
  });
  assert.deepEqual([stdout, code], ["", 1]);
  assert.equal((await etcdctl(["get", "none"], { ETCDCTL_HEX: "no" })).code, 0);
});

test("an environment variable that matches no flag is reported, so that a typo is not blamed on credentials", {
  skip,
}, async () => {
  const { stderr, code } = await etcdctl(["get", "none"], { ETCDCTL_CA_FILE: "ca.pem", ETCDCTL_API: "3" });
  assert.match(
    stderr,
    /^\{"level":"warn",.*"unrecognized environment variable","environment-variable":"ETCDCTL_CA_FILE"\}\n$/,
  );
  assert.equal(code, 0);
});

test("a command without a timeout keeps waiting while no endpoint is reachable, so a missing backup never looks successful", {
  skip,
}, () => {
  const args = [join(repository, "dist/cli/etcdctl.js"), "--endpoints=port.forgotten", "watch", "key"];
  assert.equal(spawnSync(process.execPath, args, { timeout: 1000 }).signal, "SIGTERM");
});

test("snapshot save does not write into the file of a running save, but overwrites what a killed save left", {
  skip,
}, async () => {
  const path = join(etcd.dataDir, "saved.db");
  await writeFile(`${path}.part`, Buffer.alloc(1e6, "x"));
  const other = await open(`${path}.part`);
  assert.ok(await takeLock({ fd: other.fd, path }));
  const stderr = `Error: could not open ${path}.part: another snapshot is being saved to it\n`;
  assert.deepEqual(await etcdctl(["snapshot", "save", path]), { stdout: "", stderr, code: 5 });
  assert.equal((await readFile(`${path}.part`)).length, 1e6);
  await other.close();
  assert.equal((await etcdctl(["snapshot", "save", path])).code, 0);
  assert.equal((await readFile(path)).length % 512, 32);
  assert.deepEqual([existsSync(`${path}.part`), (await readFile(path)).includes("xxx")], [false, false]);
});

/** A preload module that prints the contents of each folder that is synced. */
const TELLS_SYNCS = `data:text/javascript,${encodeURIComponent(`
  import fs from "node:fs";
  import { syncBuiltinESMExports } from "node:module";
  const { fsync } = fs;
  fs.fsync = (fd, done) => {
    const path = fs.readlinkSync("/proc/self/fd/" + fd);
    process.stderr.write("synced " + fs.readdirSync(path).join() + "\\n");
    fsync(fd, done);
  };
  syncBuiltinESMExports();
`)}`;

test("snapshot save reports success only once the file name is durable too", { skip }, async () => {
  const folder = join(etcd.dataDir, "backups");
  await mkdir(folder);
  const path = join(folder, "saved.db");
  const { stderr, code } = await etcdctl(["snapshot", "save", path], { NODE_OPTIONS: `--import=${TELLS_SYNCS}` });
  assert.deepEqual([stderr, code], ["synced saved.db\n", 0]);
});

/** A disk that fails, and is read-only from then on. */
const failing = (method: string): string =>
  `data:text/javascript,${encodeURIComponent(`
  import promises from "node:fs/promises";
  import { syncBuiltinESMExports } from "node:module";
  const fail = (code) => () => Promise.reject(Object.assign(new Error(code), { code }));
  const { open } = promises;
  promises.open = async (...args) => Object.assign(await open(...args), { ${method}: fail("EIO") });
  promises.rm = fail("EROFS");
  syncBuiltinESMExports();
`)}`;

test("snapshot save reports a disk error in one line, with the first cause", { skip }, async () => {
  for (const method of ["stat", "sync"]) {
    const args = ["snapshot", "save", join(etcd.dataDir, "refused.db")];
    const { stderr, code } = await etcdctl(args, { NODE_OPTIONS: `--import=${failing(method)}` });
    assert.match(stderr, /^Error: could not .*: input\/output error\)?\n$/, method);
    assert.equal(code, 5, method);
  }
});

test("get --stream accepts a chunk with very many keys, which a negative limit requests", { skip }, async () => {
  const [keys, batch] = [150_000, 5000];
  await using server = await startEtcd({ config: { maxTxnOps: batch } });
  await using client = new EtcdClient({ endpoints: [server.clientUrl] });
  for (let first = 0; first < keys; first += batch) {
    const puts = Array.from({ length: batch }, (_, i) => op.put(`a${first + i}`, ""));
    await client
      .txn()
      .then(...puts)
      .commit();
  }
  const args = ["get", "", "--prefix", "--keys-only", "--stream", "--limit=-1", "--command-timeout=60s"];
  const { stdout, stderr, code } = await etcdctl(args, {}, server.port);
  assert.deepEqual([stdout.split("\n\n").length, stderr, code], [keys + 1, "", 0]);
});

test("a name or a password that is not UTF-8 is rejected, not altered", { skip }, async () => {
  const reason = "rpc error: code = Internal desc = grpc: error while marshaling: string field contains invalid UTF-8";
  const refused = { stdout: "", stderr: `Error: ${reason}\n` };
  assert.deepEqual(await shell("etcdctl user add eve:$(printf '\\377')"), { ...refused, code: 1 });
  assert.deepEqual(await shell("etcdctl get a --user=$(printf 'eve\\377:x')"), { ...refused, code: 2 });
  assert.deepEqual(await etcdctl(["user", "list"]), { stdout: "", stderr: "", code: 0 });
});

test("non-UTF-8 bytes are preserved in a snapshot's file name and in a watch key from the environment", {
  skip,
}, async () => {
  const path = `"${etcd.dataDir}/$(printf '\\377').db"`;
  const saved = await shell(`etcdctl snapshot save ${path} && test -s ${path} && ! test -e ${path}.part`);
  assert.deepEqual([saved.stderr, saved.code], ["", 0]);
  const { stderr } = await shell("ETCDCTL_WATCH_RANGE_END=$(printf 'k\\377') etcdctl watch");
  assert.equal(stderr, 'Error: ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END="k\\xff"\n');
});

test("make-mirror reads no faster than its destination writes, so a backlog does not fill the memory", {
  skip,
}, async () => {
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (let i = 0; i < 40; i++) await client.put("mirrored", "x".repeat(1_400_000));
  await client.close();
  const silent = createHttp2Server().on("stream", (stream) => stream.on("error", () => undefined));
  let bytes = 0;
  const counting = createServer((socket) => {
    const source = connect(etcd.port, "127.0.0.1").on("data", ({ length }) => (bytes += length));
    pipeline(socket, source, socket, () => undefined);
  });
  const ports: number[] = [];
  for (const server of [silent, counting]) {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    ports.push((server.address() as AddressInfo).port);
  }
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=127.0.0.1:${ports[1]}`];
  const mirror = spawn(process.execPath, [
    ...program,
    "make-mirror",
    "--rev=2",
    "--prefix=mirrored",
    `127.0.0.1:${ports[0]}`,
  ]);
  for (let before = -1; bytes < 1_400_000 || bytes > before; await delay(1000)) before = bytes;
  mirror.kill();
  silent.close();
  counting.close();
  assert.ok(bytes < 30_000_000, `${bytes} bytes of 56 million`);
});

test("make-mirror from a revision keeps the prefix, as it does from the beginning", { skip }, async (t) => {
  const destination = await startEtcd();
  const from = new EtcdClient({ endpoints: etcd.clientUrl });
  const to = new EtcdClient({ endpoints: destination.clientUrl });
  const { header } = await from.put("app/key", "new");
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=127.0.0.1:${etcd.port}`];
  const flags = [`--rev=${header.revision}`, "--prefix=app/"];
  const mirror = spawn(process.execPath, [...program, "make-mirror", ...flags, destination.clientUrl]);
  t.after(async () => {
    mirror.kill();
    await Promise.all([from.close(), to.close(), destination.close()]);
  });
  const { value } = await to.watch({ prefix: "" }, { startRevision: 1 }).next();
  assert.equal(value?.kv.key, "app/key");
});

test("make-mirror reports why its source rejects it", { skip }, async (t) => {
  const source = await startEtcd();
  t.after(() => source.close());
  for (const command of ["user add root:pw", "auth enable"]) await etcdctl(command.split(" "), {}, source.port);
  const { stderr, code } = await etcdctl(["make-mirror", "--rev=2", etcd.clientUrl], {}, source.port);
  assert.deepEqual([stderr.replace(/^Hint: .*--user.*\n/m, ""), code], ["Error: etcdserver: user name is empty\n", 1]);
});

/** A port whose first connection breaks as soon as it carries a call; later connections are forwarded to etcd. */
async function portThatBreaksOnce(): Promise<Server> {
  const http2 = createHttp2Server();
  let isFirst = true;
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    if (isFirst) {
      http2.once("stream", () => socket.destroy()).on("sessionError", () => undefined);
      http2.emit("connection", socket);
    } else pipeline(socket, connect(etcd.port, "127.0.0.1"), socket, () => undefined);
    isFirst = false;
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return server;
}

test("snapshot save and lease keep-alive --once retry if the connection breaks before a response", {
  skip,
}, async () => {
  const { stdout } = await etcdctl(["lease", "grant", "600"]);
  const lease = stdout.split(" ")[1]!;
  for (const command of [
    ["lease", "keep-alive", "--once", lease],
    ["snapshot", "save", join(etcd.dataDir, "second.db")],
  ]) {
    const server = await portThatBreaksOnce();
    const { stderr, code } = await etcdctl(command, {}, (server.address() as AddressInfo).port);
    server.close();
    assert.deepEqual([stderr, code], ["", 0]);
  }
});

test("a missing certificate file gives exit status 1 with --cluster, and 128 with a named endpoint", {
  skip,
}, async () => {
  const stderr = "Error: open nowhere.pem: no such file or directory\n";
  const args = ["endpoint", "status", "--cacert=nowhere.pem"];
  assert.deepEqual(await etcdctl([...args, "--cluster"]), { stdout: "", stderr, code: 1 });
  assert.deepEqual(await etcdctl(args), { stdout: "", stderr, code: 128 });
});

const hasScript = spawnSync("script", ["-qfec", "true", "/dev/null"]).status === 0;

test("Ctrl-C at the password prompt exits and restores the terminal's echo", {
  skip: skip || (hasScript ? false : "script(1) cannot make a terminal"),
}, async () => {
  const program = `'${process.execPath}' '${join(repository, "dist/cli/etcdctl.js")}' user add ann`;
  // The terminal signals the shell too. Without the trap, dash would exit, whereas bash continues.
  const shell = spawn("script", ["-qfec", `trap : INT; ${program}; echo "ended with $?"; stty -a`, "/dev/null"]);
  const timer = setTimeout(() => shell.kill("SIGKILL"), 20_000);
  let shown = "";
  for await (const piece of shell.stdout) {
    shown += piece;
    if (shown.endsWith("ann: ")) shell.stdin.write("\u0003");
  }
  clearTimeout(timer);
  // No "^C" is shown, because echo is turned off before the prompt is printed.
  assert.match(shown, /ann: (?:\r\n)?ended with 255\r\n/);
  assert.match(shown, / echo /);
});
