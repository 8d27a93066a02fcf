/** Keeps a node with a real kubelet up for work by hand (docs/internals/testing.md). See USAGE. */
import { keptNode, startCluster } from "../test/cluster/node/cluster.ts";
import { loadImage } from "../test/cluster/node/images.ts";
import type { KubeNode } from "../test/cluster/node/kube-node.ts";
import { unmetRequirement } from "../test/cluster/node/requirements.ts";
import { installPrograms, refreshDist, succeeds } from "./prepare.ts";

const USAGE = "usage: node scripts/kubelet-node.ts up | exec [COMMAND...] | load | down";

function requireKeptNode(): KubeNode {
  const node = keptNode();
  if (node === undefined) throw new Error("set ETCD_TS_NODE to the directory that `up` prints");
  return node;
}

const COMMANDS: Readonly<Record<string, (args: string[]) => Promise<void>>> = {
  async up() {
    const reason = unmetRequirement();
    if (reason !== undefined) throw new Error(`this machine cannot run a node: ${reason}`);
    if (!(await installPrograms(["kubelet"]))) throw new Error("a program is missing");
    await refreshDist({ quick: true });
    delete process.env["ETCD_TS_NODE"];
    const node = await startCluster();
    console.log(`The node runs until Ctrl-C. In another shell:\nexport ETCD_TS_NODE=${node.folder}`);
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => node.requestStop());
    await node.stopped;
  },
  async exec(command) {
    if (!(await succeeds(`${requireKeptNode().folder}/enter`, ...(command.length > 0 ? command : ["bash"]))))
      process.exitCode = 1;
  },
  async load() {
    const node = requireKeptNode();
    await refreshDist({ quick: true });
    for (const target of ["standard", "kubeadm"] as const) await loadImage(node, target);
  },
  down: () => requireKeptNode().destroy(),
};

const [name = "", ...args] = process.argv.slice(2);
try {
  if (!Object.hasOwn(COMMANDS, name) || (name !== "exec" && args.length > 0)) throw new Error(USAGE);
  await COMMANDS[name]!(args);
} catch (error) {
  console.error((error as Error).message);
  process.exit(1);
}
