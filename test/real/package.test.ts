/** The packed package installed in an empty folder: its programs run, its exports load, its types compile. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository, temporaryFolder } from "./reference.ts";

const USER_PROGRAM = `
import { EtcdClient } from "etcd-ts/client";
import { startEtcd } from "etcd-ts/server";
import * as raft from "etcd-ts/raft";

const etcd = await startEtcd({ dataDir: process.env.NOT_SET });
const client = new EtcdClient({ endpoints: etcd.clientUrl });
const watcher = client.watch("greeting").on("put", () => {});
await client.put("greeting", "hello");
await watcher.cancel();
console.log((await client.get("greeting"))?.value, Object.keys(raft).length > 0);
await client.close();
await etcd.close();
`;

const COMMONJS_PROGRAM = `
const { EtcdClient, compare, op } = require("etcd-ts/client");
const { startEtcd } = require("etcd-ts/server");
const raft = require("etcd-ts/raft");
const main = require("etcd-ts");

async function run() {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.txn().if(compare.missing("greeting")).then(op.put("greeting", "hello")).commit();
  const watcher = client.watch("greeting", { startRevision: 1 });
  const { value: event } = await watcher.next();
  await watcher.cancel();
  console.log(event?.kv.value, Object.keys(raft).length > 0 && main.EtcdClient === EtcdClient);
  await client.close();
  await etcd.close();
}
void run();
`;

const BOTH_KINDS_PROGRAM = `
const { EtcdError } = require("etcd-ts/client");
import("etcd-ts/client").then((client) => console.log("hello", client.EtcdError === EtcdError));
`;

const skip = existsSync(join(repository, "dist/cli/etcd.js")) ? false : "dist/ is not built";

test("the packed package works in an empty folder", { skip, timeout: 300_000 }, () => {
  const folder = temporaryFolder("package");
  try {
    const run = (program: string, ...args: string[]): string =>
      execFileSync(program, args, { cwd: folder.path, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
    const packed = execFileSync("npm", ["pack", "--json", "--ignore-scripts", "--pack-destination", folder.path], {
      cwd: repository,
      encoding: "utf8",
    });
    // An array of packages, and from npm 12 on an object of them by name.
    const [{ filename, files }] = Object.values(JSON.parse(packed)) as [
      { filename: string; files: { path: string }[] },
    ];
    assert.deepEqual(
      files.map(({ path }) => path).filter((path) => path.includes(".test.") || path.startsWith("src/")),
      [],
      "tests and sources stay at home",
    );
    writeFileSync(join(folder.path, "package.json"), JSON.stringify({ name: "user", private: true, type: "module" }));
    run("npm", "install", "--prefer-offline", "--no-audit", "--no-fund", `./${filename}`);

    assert.ok(existsSync(join(folder.path, "node_modules/etcd-ts/proto/rpc.proto")));
    assert.ok(!["@aws-sdk", "@azure"].some((scope) => existsSync(join(folder.path, "node_modules", scope))));
    assert.ok(Number.parseInt(run("du", "-sm", "node_modules"), 10) <= 50, "an install has at most 50 MB");
    const programs = join(folder.path, "node_modules/.bin");
    assert.match(run(join(programs, "etcd"), "--version"), /^etcd Version: 3\./);
    assert.match(run(join(programs, "etcd-ts"), "--version"), /^etcd Version: 3\./);
    assert.match(run(join(programs, "etcdctl"), "version"), /^etcdctl version: 3\./);
    assert.match(run(join(programs, "etcdutl"), "version"), /^etcdutl version: 3\./);
    for (const program of ["etcdctl", "etcdutl"])
      assert.match(run(join(programs, program), "version"), /\nAPI version: 3\.\d+\netcd-ts: \d+\.\d+\.\d+\S*\n$/);

    writeFileSync(join(folder.path, "user.mjs"), USER_PROGRAM);
    writeFileSync(join(folder.path, "user.cjs"), COMMONJS_PROGRAM);
    writeFileSync(join(folder.path, "both.cjs"), BOTH_KINDS_PROGRAM);
    // Jest's require() takes no ES modules either.
    const runs = [["user.mjs"], ["user.cjs"], ["--no-experimental-require-module", "user.cjs"], ["both.cjs"]];
    for (const args of runs) {
      const ran = spawnSync(process.execPath, args, { cwd: folder.path, encoding: "utf8" });
      // Not even a warning.
      assert.deepEqual([ran.stderr, ran.stdout, ran.status], ["", "hello true\n", 0], args.join(" "));
    }

    writeFileSync(join(folder.path, "user.ts"), USER_PROGRAM);
    writeFileSync(join(folder.path, "user.cts"), COMMONJS_PROGRAM.replace(/const (.*) = require\((.*)\);/g, importOf));
    const compiler = join(repository, "node_modules/typescript/bin/tsc");
    // Without --types, as in `tsc --init`: the package itself references Node's types.
    const types = ["--typeRoots", join(repository, "node_modules/@types")];
    const strict = [
      "--noEmit",
      "--strict",
      "--exactOptionalPropertyTypes",
      "--module",
      "nodenext",
      "--target",
      "es2022",
      ...types,
    ];
    run(process.execPath, compiler, ...strict, "user.ts", "user.cts");
    // As in all TypeScript versions before 5.8, CommonJS may import only CommonJS.
    run(process.execPath, compiler, ...strict, "--module", "node16", "user.ts", "user.cts");
    writeFileSync(
      join(folder.path, "wrong.cts"),
      'import { EtcdClient } from "etcd-ts/client";\nnew EtcdClient({ endpoint: 1 });\n',
    );
    assert.throws(() => run(process.execPath, compiler, ...strict, "wrong.cts"), /Command failed/, "types are checked");
  } finally {
    folder.remove();
  }
});

test("TypeScript 5 with module: commonjs, which does not read exports, finds the same types", () => {
  const { exports, types, typesVersions } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
    exports: Record<string, { types?: string }>;
    types: string;
    typesVersions: { "*": Record<string, [string]> };
  };
  const found = Object.entries(typesVersions["*"]).map(([name, [path]]) => [`./${name}`, path]);
  const exported = Object.entries(exports).flatMap(([name, at]) => (at.types === undefined ? [] : [[name, at.types]]));
  assert.deepEqual([[".", types], ...found], exported);
});

/** In TypeScript a CommonJS module is written with import, or with import = require() for all of a module. */
function importOf(_line: string, names: string, module: string): string {
  return names.startsWith("{") ? `import ${names} from ${module};` : `import ${names} = require(${module});`;
}
