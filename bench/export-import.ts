/**
 * Time and peak memory of `etcdctl export` and `import` as the number of keys grows tenfold.
 *
 *     npm run bench -- export-import [--keys 1000000] [--value-bytes 200] [--formats json,yaml] [--server etcd-ts|etcd]
 *
 * Targets: both stay under 300 MB, and their time for each key does not grow.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EtcdClient } from "../src/client/index.ts";
import { GuardedWriter } from "../src/inspect/guarded-writes.ts";
import { OUR_ETCD, reference, startMember, temporaryFolder } from "../test/real/reference.ts";
import { endedChildrenCpuSeconds } from "./figures.ts";
import { timedEtcdctl } from "./timed-etcdctl.ts";

const FILL_KEYS = 1024;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    "value-bytes": { type: "string", default: "200" },
    formats: { type: "string", default: "json,yaml" },
    server: { type: "string", default: "etcd-ts" },
  },
});
assert.ok(["etcd-ts", "etcd"].includes(values.server), "--server takes etcd-ts or etcd");
const folder = temporaryFolder("bench-export");
const member = await startMember({
  command: values.server === "etcd" ? [reference("etcd")!] : OUR_ETCD,
  dataDir: join(folder.path, "data"),
});
const client = new EtcdClient({ endpoints: member.endpoint });
const writer = new GuardedWriter(client);

function valueFor(name: string): string {
  return `${`{"name":"${name}","data":"`.padEnd(Number(values["value-bytes"]) - 2, "x")}"}`;
}

async function fill(keys: number): Promise<void> {
  while (writer.written < keys) {
    const names = Array.from(
      { length: Math.min(FILL_KEYS, keys - writer.written) },
      (_, i) => `service-${i % 499}/item-${writer.written + i}`,
    );
    await writer.write(
      names.map((name) => ({
        key: Buffer.from(`/config/${name}`),
        value: Buffer.from(valueFor(name)),
        current: undefined,
      })),
    );
  }
}

async function measure(keys: number, format: string): Promise<void> {
  const prefix = `/${format}-${keys}/`;
  const steps = {
    export: ["/config/", "-w", format],
    import: [join(folder.path, "export"), "--to-prefix", prefix, "--yes"],
  };
  for (const [name, args] of Object.entries(steps)) {
    const cpuBefore = endedChildrenCpuSeconds();
    const { seconds, peakMb } = await timedEtcdctl(
      [`--endpoints=${member.endpoint}`, name, ...args],
      join(folder.path, name),
    );
    const [wall, cpu] = [seconds, endedChildrenCpuSeconds() - cpuBefore].map((each) =>
      ((each * 1e6) / keys).toFixed(1),
    );
    console.log(
      `${name} of ${keys} keys, ${format}: ${seconds.toFixed(1)} s, ${wall} µs a key (CPU ${cpu}), ${peakMb.toFixed(0)} MB`,
    );
  }
  assert.equal(await client.count({ prefix }), keys);
  for await (const { key, value } of client.entries({ prefix }))
    assert.equal(value, valueFor(key.slice(prefix.length)));
}

try {
  for (const keys of [Math.ceil(Number(values.keys) / 10), Number(values.keys)]) {
    await fill(keys);
    for (const format of values.formats.split(",")) await measure(keys, format);
  }
} finally {
  await client.close();
  await member.stop("SIGKILL");
  folder.remove();
}
