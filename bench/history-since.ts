/**
 * The time and memory that `history --since` needs to list ten minutes of a busy cluster from its backup.
 *
 *     npm run bench -- history-since [--changes 120000] [--objects 5000] [--bytes 2000] [--json] [--keep]
 *
 * The changes are updates of Pods in protobuf, or with --json of custom resources. They are written without pauses.
 * Target: 120,000 changes, which is 200 a second, in 5 s and 300 MiB.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EtcdClient } from "../src/client/index.ts";
import { OUR_ETCD, startMember, temporaryFolder } from "../test/real/reference.ts";
import { untilArchived } from "../test/support/archived-revision.ts";
import { jsonValue, managedBy, message, protobufValue } from "../test/support/kubernetes-values.ts";
import { commandCpuSeconds, timedEtcdctl } from "./timed-etcdctl.ts";

const { values } = parseArgs({
  options: {
    changes: { type: "string", default: "120000" },
    objects: { type: "string", default: "5000" },
    bytes: { type: "string", default: "2000" },
    json: { type: "boolean", default: false },
    keep: { type: "boolean", default: false },
  },
});
const [changes, objects, bytes] = [Number(values.changes), Number(values.objects), Number(values.bytes)];
const WRITERS = 100;
/** Managed fields are about a third of a Pod. */
const FIELDS = Object.fromEntries(Array.from({ length: bytes / 120 }, (_, i) => [`f:field-number-${i}`, {}]));
const SPEC = "spec ".repeat(bytes / 10);
const startMs = Date.now();

function valueAt(i: number): Uint8Array | string {
  const [name, status] = [`pod-${i % objects}`, randomBytes(32).toString("hex")];
  const times = Object.entries({ "kube-controller-manager": startMs, kubelet: Date.now() });
  if (values.json) {
    const managedFields = times.map(([manager, ms]) => ({ manager, time: new Date(ms), fieldsV1: FIELDS }));
    return jsonValue(`Cake/${name}`, { managedFields }, { spec: SPEC, status });
  }
  const managed = times.map(([manager, ms]) => managedBy(manager, ms, JSON.stringify(FIELDS)));
  const body = message({
    1: message({ 1: name, 3: "shop", 17: managed }),
    2: message({ 10: SPEC }),
    3: message({ 3: status }),
  });
  return protobufValue({ apiVersion: "v1", kind: "Pod" }, body);
}

const folder = temporaryFolder("bench-history-since");
const url = `file://${folder.path}/backup`;
const member = await startMember({
  command: OUR_ETCD,
  dataDir: join(folder.path, "data"),
  args: [`--backup-url=${url}`],
});
const client = new EtcdClient({ endpoints: member.endpoint, timeoutMs: 60_000 });
try {
  await untilArchived(url, 1);
  let next = 0;
  const write = async (): Promise<void> => {
    for (let i = next++; i < changes; i = next++)
      await client.put(`/registry/pods/shop/pod-${i % objects}`, valueAt(i));
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  await untilArchived(url, changes + 1);
  await member.stop("SIGKILL");
  const path = join(folder.path, "list");
  const cpuBefore = commandCpuSeconds();
  const { seconds, peakMb } = await timedEtcdctl(["history", "--since=1h", `--from=${url}`], path);
  const cpu = commandCpuSeconds() - cpuBefore;
  assert.match(readFileSync(path, "utf8"), new RegExp(`^${changes} change`, "m"));
  const mib = (peakMb * 1e6) / 2 ** 20;
  console.log(`${changes} changes: ${seconds.toFixed(1)} s, ${mib.toFixed(0)} MiB; CPU: ${cpu.toFixed(1)} s`);
} finally {
  await client.close();
  await member.stop("SIGKILL");
  if (values.keep) console.log(`the backup stays at ${url}`);
  else folder.remove();
}
