/** Every way to restore Kubernetes' data ends with the restart of its controllers. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { runEtcdutl } from "../../src/cli/etcdutl/run-etcdutl.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

/** Returns the output and the log, in their order and without line breaks. */
async function printed(...args: string[]): Promise<string> {
  let text = "";
  const print = (part: string): void => {
    text += ` ${part}`;
  };
  const logger = { ...SILENT_LOGGER, info: print, warn: print };
  const environment = {
    fileSystem: new NodeFileSystem(),
    clock: new NodeClock(),
    logger,
    resolve: async () => undefined,
  };
  assert.equal(await runEtcdutl(args, { environment, stdout: print, stderr: print }), 0, text);
  return text.replace(/\s+/g, " ");
}

for (const [key, isKubernetes] of [
  ["/registry/pods/shop/web", true],
  ["/kubernetes.io/namespaces/kube-system", true],
  ["/service/registry/leader", false],
] as const)
  test(`a restore of ${key} ${isKubernetes ? "ends with" : "does not mention"} the controllers' restart`, async (t) => {
    const folder = scratchFolder(t);
    const [old, snapshot, backupUrl] = [`${folder}/old`, `${folder}/saved.db`, `file://${folder}/archive`];
    {
      await using etcd = await startEtcd({ dataDir: old, config: { backupUrl } });
      await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: 60_000 });
      await untilArchived(backupUrl, (await client.put(key, "value")).header.revision);
      await writeFile(snapshot, client.maintenance.snapshot());
    }
    const named = ["--name=a", "--initial-advertise-peer-urls=http://127.0.0.1:2380"];
    const commands = [
      ["snapshot", "restore", snapshot],
      ["snapshot", "restore", snapshot, "--member=default"],
      ["backup", "restore", backupUrl],
      ["backup", "restore", backupUrl, "--member=default"],
      ["recover", old, "--yes", ...named],
      ["recover", old, "--yes", "--member=default"],
    ];
    for (const [at, command] of commands.entries()) {
      const end = await printed(...command, `--data-dir=${folder}/${at}`);
      assert.equal(/restart every kube-controller-manager.*restored objects\.\W*$/.test(end), isKubernetes, end);
    }
  });
