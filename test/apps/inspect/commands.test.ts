/** The inspection commands of the built etcdctl, and the package's `kubernetes` export. */
import assert from "node:assert/strict";
import { execFile, spawn, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { shellCommand } from "../../../src/base/text/shell-quote.ts";
import { jsonValue, message, ownedBy, protobufValue } from "../../support/kubernetes-values.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { servedClient } from "../../support/served-client.ts";
import { LEASE, leaseValue } from "../../support/waiting-clock.ts";

const { etcd, client } = await servedClient();
const folder = scratchFolder();
const ETCDCTL = join(repository, "dist/cli/etcdctl.js");
const KEY = "/registry/configmaps/shop/colors";
const SNAPSHOT = join(folder, "snapshot.db");

/** Resolves to stdout and stderr, and expects this exit code. */
async function etcdctl(line: string, code = 0, endpoint = etcd.clientUrl): Promise<string> {
  const [status, output] = await new Promise<[unknown, string]>((resolve) => {
    const args = [ETCDCTL, `--endpoints=${endpoint}`, "--command-timeout=60s", ...line.split(" ")];
    execFile(process.execPath, args, (error, stdout, stderr) => resolve([error?.code ?? 0, stdout + stderr]));
  });
  assert.equal(status, code, `${line}: ${output}`);
  return output;
}

function configMap(color: string): Buffer {
  const metadata = message({ 1: "colors", 3: "shop", 17: message({ 1: "kubectl" }) });
  return protobufValue(
    { apiVersion: "v1", kind: "ConfigMap" },
    message({ 1: metadata, 2: message({ 1: "sky", 2: color }) }),
  );
}

await client.put(KEY, configMap("blue"));
await client.put(KEY, configMap("grey"));
await client.put("/odd/\x1b[2J\u009b/a", "\x1b]0;title\x07");
await client.put("/odd/cut", configMap("x").subarray(0, 30));
await client.put("/odd/json", '{"\\u001b":"\u009b\u202e"}');
await client.put("/odd/secret", "k8s:enc:aescbc:v1:key\x1b:x");
await etcdctl(`snapshot save ${SNAPSHOT}`);

test("get --decode prints YAML or JSON, from the cluster and from a snapshot", async () => {
  const yaml = `# ${KEY} (revision 3)\napiVersion: v1\ndata:\n  sky: grey\nkind: ConfigMap\nmetadata:\n  name: colors\n  namespace: shop\n  resourceVersion: "3"\n`;
  assert.equal(await etcdctl(`get ${KEY} --decode -w yaml`), yaml);
  assert.equal(await etcdctl(`get ${KEY} --decode --from ${SNAPSHOT}`), yaml);
  const { items } = JSON.parse(await etcdctl("get /registry --prefix --rev 2 --decode -w json --print-value-only"));
  assert.deepEqual([items[0].data.sky, items[0].metadata.managedFields], ["blue", [{ manager: "kubectl" }]]);
  const { kvs, more, count } = JSON.parse(await etcdctl("get /odd --prefix --limit 3 --decode -w json"));
  assert.deepEqual([kvs.map((kv: any) => kv.format), more, count], [["text", "binary", "json"], true, 4]);
  assert.match(kvs[1].notes[0], /invalid protobuf/);
});

test("get --from prints what get prints", async () => {
  for (const flags of ["--prefix", "--from-key --sort-by MODIFY --order DESCEND --limit 2 --max-mod-rev 6 --keys-only"])
    assert.equal(await etcdctl(`get / ${flags} --from ${SNAPSHOT}`), await etcdctl(`get / ${flags}`));
});

test("history and diff show changes of the decoded value", async () => {
  assert.match(
    await etcdctl(`history ${KEY}`),
    /^revision 2: created\n\+apiVersion.*revision 3: changed\n.*\n- {2}sky: blue\n\+ {2}sky: grey\n/s,
  );
  assert.match(
    await etcdctl(`diff / --from ${SNAPSHOT} --rev 2 --to-rev 4`),
    /\+ {2}sky: grey.*1 added, 1 changed, 0 removed from revision 2 to 4\n$/s,
  );
});

test("du groups by resource and namespace, with history from a snapshot", async () => {
  const { groups } = JSON.parse(await etcdctl(`du /registry --by resource,namespace --from ${SNAPSHOT} -w json`));
  const bytes = KEY.length + configMap("blue").length;
  assert.deepEqual(groups, [{ name: "configmaps/shop", keys: 1, bytes, historyBytes: bytes }]);
});

test("control characters are escaped, and undelete writes only with --yes", async () => {
  const original = await etcdctl("get /odd --prefix --hex");
  const outputs = [
    await etcdctl("get /odd --prefix --decode"),
    await etcdctl("du"),
    await etcdctl("history /odd/json"),
  ];
  await client.delete({ prefix: "/odd" });
  for (const line of ["diff /odd --rev 7", "diff /odd --rev 7 -w json", "undelete /odd --prefix --skip-refused"])
    outputs.push(await etcdctl(line));
  for (const output of outputs) {
    assert.match(output, /\\(x|u00)1b/);
    assert.doesNotMatch(output, /(?!\n)[\p{Cc}\u202e]/u);
  }
  assert.match(await etcdctl("undelete /odd --prefix --yes", 1), /refuse +\/odd\/secret.*nothing was written/s);
  assert.equal(await client.count({ prefix: "/odd" }), 0);
  assert.match(await etcdctl("undelete /odd --prefix --yes --skip-refused"), /refuse +\/odd\/cut.*Restored 2 key/s);
  const lines = original.split("\n");
  assert.equal(await etcdctl("get /odd --prefix --hex"), [...lines.slice(0, 2), ...lines.slice(4, 6), ""].join("\n"));
});

test("undelete exports from a snapshot without a cluster", async () => {
  const output = await etcdctl(
    `undelete --namespace shop --from ${SNAPSHOT} -w yaml --command-timeout=100ms`,
    0,
    `unix://${folder}/none`,
  );
  assert.match(output, /sky: grey.*namespace: shop\nWarning: the cluster does not respond.* against it: \w/s);
});

test("watch --decode and top follow changes", { timeout: 120_000 }, async (t) => {
  const expected: [string, RegExp][] = [
    ["watch --prefix /hot --decode --prev-kv", /# PREVIOUS \/hot\/\\x1b .*# PUT .*sky: red/s],
    ["top --interval 100ms", /B {2}\/hot\/\n.*HOTTEST KEYS\n.*\/hot\/\\x1b\n/s],
  ];
  for (const [line, pattern] of expected) {
    const child = spawn(process.execPath, [ETCDCTL, `--endpoints=${etcd.clientUrl}`, ...line.split(" ")]);
    t.after(() => child.kill());
    let output = "";
    child.stdout.on("data", (data) => (output += data));
    while (!pattern.test(output) && child.exitCode === null)
      await Promise.all([client.put("/hot/\x1b", configMap("red")), delay(50)]);
    assert.match(output, pattern);
  }
});

test("history and undelete search the older snapshots of an archive", async () => {
  const url = `file://${folder}/archive`;
  for (const value of ["first", "second", undefined]) {
    await (value === undefined ? client.delete("/old") : client.put("/old", value));
    await client.compact((await client.put("/tick", "")).header.revision, { physical: true });
    await etcdctl(`backup run ${url} --every 0`);
  }
  assert.match(await etcdctl("undelete /old", 1), /found nothing.*--from/s);
  assert.match(await etcdctl(`history /old --from ${url}`), /\+first\n.*-first\n\+second\n.*has a gap between/s);
  // The revision before the cluster's compaction lies between two snapshots.
  assert.match(await etcdctl(`undelete /old --backup-url ${url} --yes`, 1), /--rev=\d+.*may be outdated/s);
  assert.match(await etcdctl(`undelete /old --from ${url} --yes`), /may be outdated/);
  assert.equal((await client.get("/old"))?.value, "second");
});

test("undelete counts skipped Events and Pods in one line, and prints the command for what it leaves out", async () => {
  const pod = jsonValue("Pod/a", ownedBy("ReplicaSet/web"));
  const objects = {
    "namespaces/cafe": jsonValue("Namespace/cafe"),
    "secrets/cafe/pin": jsonValue("Secret/pin"),
    ...{ "events/cafe/a": jsonValue("Event/a"), "events/cafe/b": jsonValue("Event/b"), "pods/cafe/a": pod },
  };
  for (const [key, value] of Object.entries(objects)) await client.put(`/registry/${key}`, value);
  for (const key of Object.keys(objects).reverse()) await client.delete(`/registry/${key}`);
  const output = await etcdctl("undelete -n cafe --exclude-kind secret --yes");
  assert.deepEqual(output.match(/skip .*/g), ["skip     2 Event(s) and 1 Pod(s) that their controllers replace"]);
  const [, command] = /1 key\(s\) of namespace cafe are outside .*afterwards: etcdctl (.*)/.exec(output)!;
  assert.match(
    await etcdctl(command!.replace(/ --endpoints=\S+/, "")),
    /restore {2}\S+cafe\/pin.*Nothing was written/s,
  );
});

test("plain JSON is shown as it is stored, and --raw decodes nothing", async () => {
  const [older, newer] = [1, 2].map((digit) => `{"z":"a & b","a":1.00000000000000000${digit}}`) as [string, string];
  for (const value of [older, newer]) await client.put("/rate", value);
  assert.ok((await etcdctl("history /rate")).includes(`-${older}\n+${newer}\n`));
  for (const line of ["history /rate -w json", "get /rate --decode", "get /rate --decode -w json --print-value-only"])
    assert.ok((await etcdctl(line)).includes(newer), line);
  assert.match(await etcdctl(`history ${KEY} --raw`), /^\+6b387300/m);
});

const hasScript = spawnSync("script", ["-qfec", "true", "/dev/null"]).status === 0;
test("a terminal gets Secrets masked, and a pipe does not", {
  skip: !hasScript && "needs util-linux's script",
}, async () => {
  const key = "/registry/secrets/shop/db";
  const { header } = await client.put(key, jsonValue("Secret/db", {}, { data: { pin: "hidden1" } }));
  await client.put(key, jsonValue("Secret/db", {}, { data: { pin: "hidden2" } }));
  const onTerminal = async (line: string): Promise<string> => {
    const words = [
      process.execPath,
      ETCDCTL,
      `--endpoints=${etcd.clientUrl}`,
      "--command-timeout=60s",
      ...line.split(" "),
    ];
    return (await promisify(execFile)("script", ["-qfec", shellCommand(words), "/dev/null"])).stdout;
  };
  const then = `${key} --rev ${header.revision}`;
  for (const line of [`history ${key}`, `history ${key} --raw`, `diff ${then} -w json`]) {
    const output = await onTerminal(line);
    assert.match(output, /--show-secrets/);
    assert.doesNotMatch(output, /hidden/);
  }
  assert.match(await onTerminal(`diff ${then} --show-secrets`), /hidden2/);
  assert.match(await etcdctl(`diff ${then} --prefix`), /hidden2/);
});

test("revert and import show a diff, and write only with --yes", async () => {
  const file = join(folder, "app.yaml");
  const { revision } = (await client.put("/app/mode", "good")).header;
  writeFileSync(file, await etcdctl("export /app/ -w yaml"));
  for (const line of [`revert /app/mode --rev ${revision}`, `import ${file}`]) {
    await client.put("/app/mode", "bad");
    assert.match(await etcdctl(line), /change +\/app\/mode\n.*-bad\n\+good\n.*1 to change.*Nothing was written/s);
    assert.match(await etcdctl(`${line} --yes --unchanged-since ${revision}`, 1), /mode changed after revision/);
    assert.equal((await client.get("/app/mode"))?.value, "bad");
    assert.match(await etcdctl(`${line} --yes`), /Wrote 1 key/);
    assert.equal((await client.get("/app/mode"))?.value, "good");
  }
  writeFileSync(file, await etcdctl("get /app/ --prefix -w json"));
  await etcdctl(`import ${file} --from-prefix /app/ --to-prefix /copy/ --yes`);
  assert.equal((await client.get("/copy/mode"))?.value, "good");
});

test("revert prints the command that undoes it", async () => {
  const { revision } = (await client.put("/undo/a", "1")).header;
  await client.delete("/undo/a");
  await client.put("/undo/b", "2");
  const keys = async (): Promise<string[]> => (await client.range({ prefix: "/undo/" })).kvs.map(({ key }) => key);
  const output = await etcdctl(`revert --prefix /undo/ --rev ${revision} --delete-new --yes`);
  assert.deepEqual(await keys(), ["/undo/a"]);
  await etcdctl(/^ {2}etcdctl (.*)$/m.exec(output)![1]!.replace(/ --endpoints=\S+/, ""));
  assert.deepEqual(await keys(), ["/undo/b"]);
});

test("an export is a source, which says nothing of the keys outside its prefix", async () => {
  const file = join(folder, "saved.jsonl");
  for (const key of ["/saved/in/a", "/saved/in/b", "/saved/out"]) await client.put(key, "1");
  const text = await etcdctl("export /saved/in/");
  writeFileSync(file, text);
  await client.delete("/saved/in/a");
  await client.put("/saved/in/c", "2");
  assert.match(await etcdctl(`undelete --prefix /saved/ --from ${file} --yes`), /Restored 1 key/);
  assert.match(
    await etcdctl(`revert --prefix /saved/ --from ${file} --delete-new --yes`),
    /^delete +\S+in\/c.*Wrote 1 key/ms,
  );
  assert.equal(await etcdctl(`get /saved/in/ --prefix --from ${file}`), await etcdctl("get /saved/in/ --prefix"));
  writeFileSync(file, `\ufeff${text.replace(/.*\n$/, "").replaceAll("\n", "\r\n")}`);
  assert.match(await etcdctl(`du --from ${file}`, 1), /the export is truncated/);
});

test("a plan names its pause, or the step to take if there can be none", async () => {
  await client.put("/plane/namespaces/kube-system", jsonValue("Namespace/kube-system"));
  await client.put("/plane/deployments/kube-system/a", jsonValue("Deployment/a"));
  await client.delete("/plane/deployments/kube-system/a");
  const line = "undelete -n kube-system --kubernetes-prefix /plane";
  assert.match(await etcdctl(`${line} --yes`, 1), /without leader election.*\nHint: stop .*--controllers-restarted/);
  await client.put(`/plane/${LEASE}`, leaseValue("leader"));
  assert.match(await etcdctl(line), /^Pause: .* paused for 17 s .*deployments/m);
  await client.put(`/plane/${LEASE}`, leaseValue(""));
  assert.match(await etcdctl(`${line} --yes`), /Restored 1 key.*pausing the controllers.*may run again/s);
  await client.delete({ prefix: "/plane/" });
});

test("a prefix in place of a key gets a hint", async () => {
  const { revision } = (await client.put("/folder/a", "1")).header;
  await client.delete("/folder/a");
  for (const line of ["undelete /folder/", `revert /folder/ --rev ${revision}`])
    assert.match(await etcdctl(line, 1), /Hint: .*add --prefix/);
  assert.match(await etcdctl("history /folder/", 1), /Hint: .*add --prefix/);
});

test("completion offers the formats that a command takes", async () => {
  const expected = { undelete: "simple json yaml", "backup run": "simple json", "get --decode": "simple yaml json" };
  for (const [line, formats] of Object.entries(expected)) {
    const { stdout } = await promisify(execFile)(process.execPath, [
      ETCDCTL,
      "__complete",
      ...line.split(" "),
      "-w",
      "",
    ]);
    assert.deepEqual(stdout.split("\n").slice(0, -2), formats.split(" "));
  }
});

test("bad arguments are named", async () => {
  assert.match(await etcdctl(`revert / --prefix --from ${SNAPSHOT} --salvage --delete-new`, 128), /has lost/);
  assert.match(await etcdctl("du --from=", 128), /--from is empty/);
  assert.match(await etcdctl("du --at 2026-01-01T00:00:00Z", 1), /records no times.*\n.*--from/);
  assert.match(await etcdctl(`du --from ${ETCDCTL}`, 1), /invalid database/);
  assert.match(await etcdctl("diff / --rev 2", 1), /compacted\nHint: /);
});

test("etcd-ts/kubernetes exports the decoder", () => {
  const require = createRequire(join(repository, "package.json"));
  for (const name of ["etcd-ts/kubernetes", "./dist/kubernetes/index.js"]) {
    const { decodeValue, toYaml } = require(name);
    assert.equal(toYaml(decodeValue(Buffer.from("d9d9f7a1416101", "hex")).object), "a: 1\n");
  }
});
