/** Runs the commands of the operating guides. Only placeholders, such as URL, are replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shellQuote } from "../../../src/base/text/shell-quote.ts";
import { guide, runShell, serve, skip } from "./shell.ts";

const STOP = "kill $!; wait $! || true";

test("monitoring.md", { skip }, () => {
  const output = runShell('cp "$REPOSITORY/contrib/prometheus-rules.yaml" .', guide("monitoring"));
  assert.match(output, /^etcd_server_has_leader 1$/m);
  assert.match(output, /SUCCESS: \d+ rules found/);
});

test("snapshots.md", { skip }, () => {
  const output = runShell(
    serve("etcd"),
    "etcdctl put greeting hello",
    guide("snapshots")[0]!,
    "etcdctl put greeting mistake",
    STOP,
    "etcdctl snapshot restore backup.db --member default",
    serve("etcd"),
    "etcdctl get greeting -w fields",
  );
  assert.match(output, /"Revision" : \d{13,}\n[\s\S]*"Value" : "hello"/);
});

test("audit-log.md", { skip }, () => {
  const [start, search] = guide("audit-log");
  const output = runShell(serve(start!), "etcdctl put /app/config 1; etcdctl del /app/config", STOP, search!);
  assert.match(output, /"method":"KV.DeleteRange"/);
});

test("members.md adds a member, and recover.md rebuilds the cluster", { skip }, () => {
  const [join] = guide("members", "Add a member");
  const [printed] = guide("recover", "Several data directories");
  const recover = printed!.trim().replace("sudo ", "").replaceAll("/var/lib/", "").replace("/mnt/b/etcd", "b.etcd");
  const output = runShell(
    serve("etcd --name a --data-dir etcd"),
    serve(join!, "127.0.0.1:22379"),
    "etcdctl put greeting hello; etcdctl member list",
    "kill -9 $(jobs -p); wait",
    recover,
    `${recover} --yes | grep '^  etcdutl' | sed 's/--data-dir=etcd/--data-dir=b.etcd/' | sh -e`,
    "etcd --name a --data-dir etcd >> servers.log 2>&1 &",
    serve(join!, "127.0.0.1:22379"),
    "etcdctl get greeting --dial-timeout 20s",
  );
  assert.match(output, /started, b, .*, false$/m);
  assert.match(output, /^greeting\nhello$/m);
});

test("backup.md and restore.md: a base without etcd-ts, scheduled snapshots and a restore", { skip }, () => {
  const lines = (name: string, heading: string): string[] =>
    guide(name, heading)[0]!
      .replace(/\bURL\b/g, "file://$PWD/archive")
      .split("\n");
  const [runOnce] = lines("backup", "Scheduled snapshots");
  const output = runShell(
    "age-keygen -o backup-key.txt",
    serve("etcd --backup-url file://$PWD/archive --backup-recipient $(age-keygen -y backup-key.txt)"),
    "etcdctl put greeting hello",
    "until etcdutl backup list archive | grep 'revision 2)'; do sleep 0.5; done",
    STOP,
    "mkdir plain; cp backup-key.txt plain; cp archive/format-1/*/base/*.db.gz.age plain/BASE.db.gz.age; cd plain",
    lines("restore", "Without etcd-ts"),
    serve("etcd --data-dir restored.etcd"),
    "etcdctl put greeting hello; etcdctl get greeting",
    runOnce!,
    lines("restore", "Targets")[0]!,
    "etcdctl get greeting --from default.etcd",
  );
  assert.equal(output.match(/^greeting\nhello$/gm)?.length, 2, output);
});

test("inspect.md: revert, export and import", { skip }, () => {
  const output = runShell(
    serve("etcd"),
    "etcdctl put /config/app good; etcdctl backup run file://$PWD/archive; etcdctl put /config/app bad",
    guide("inspect", "Revert").map((block) => block.replace(/s3:.*/, () => "file://$PWD/archive")),
    guide("inspect", "Export and import"),
    "etcdctl get /staging/app",
  );
  assert.match(output, /^\/staging\/app\ngood$/m);
});

test("undelete.md", { skip }, () => {
  const put = (key: string, object: object): string =>
    `etcdctl put /registry/${key} ${shellQuote(JSON.stringify({ apiVersion: "v1", ...object }))}`;
  const output = runShell(
    serve("etcd"),
    put("namespaces/shop", { kind: "Namespace", metadata: { name: "shop" } }),
    put("configmaps/shop/colors", { kind: "ConfigMap", metadata: { name: "colors", namespace: "shop" } }),
    "etcdctl backup run file://$PWD/archive; etcdctl del /registry/ --prefix",
    guide("undelete")[0]!,
    "stat -c mode=%a shop.yaml; cat shop.yaml; etcdctl get /registry/configmaps/shop/colors --decode",
  );
  assert.equal(output.match(/kind: ConfigMap$/gm)?.length, 2, output);
  assert.match(output, /^mode=600$/m);
});
