// Runs the tests under a real kubelet, or keeps a node up for work by hand (docs/internals/testing.md).
import { parseArgs } from "node:util";
import { keptNode, startCluster } from "../test/cluster/node/cluster.ts";
import { loadImage } from "../test/cluster/node/images.ts";
import { unmetRequirement } from "../test/cluster/node/requirements.ts";
import { CLUSTER_GROUPS } from "../test/real/programs.ts";
import { installPrograms, refreshDist } from "./prepare.mjs";
import { runOrExit } from "./repository.mjs";
import { testFiles, tierOf } from "./test-tiers.mjs";

async function prepare(groups = []) {
  const reason = unmetRequirement();
  if (reason !== undefined) throw new Error(`this machine cannot run a node: ${reason}`);
  if (!(await installPrograms(["kubernetes", "node-26", ...CLUSTER_GROUPS, ...groups])))
    throw new Error("a program is missing");
  refreshDist({ quick: true });
}

function requireKeptNode() {
  const node = keptNode();
  if (node === undefined) throw new Error("set ETCD_TS_NODE to the directory that `npm run test:cluster -- up` prints");
  return node;
}

async function runTests(args) {
  const options = { "test-name-pattern": { type: "string" } };
  const { values, positionals: parts } = parseArgs({ args, options, allowPositionals: true });
  const all = testFiles().filter((file) => tierOf(file) === "cluster");
  const unknown = parts.find((part) => !all.some((file) => file.includes(part)));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not up, exec, load or down, and matches no test file`);
  const files = all.filter((file) => parts.length === 0 || parts.some((part) => file.includes(part)));
  await prepare(files.some((file) => file.includes("kubeadm")) ? ["etcd", "etcd-3.6"] : []);
  const flags = Object.entries(values).map(([name, value]) => `--${name}=${value}`);
  // Runs without --test, which buffers a file's output. The first file that fails ends the run.
  for (const file of files)
    runOrExit("setpriv", ["--pdeathsig=TERM", process.execPath, "--test-reporter=spec", ...flags, file]);
}

const COMMANDS = {
  async up() {
    await prepare();
    delete process.env.ETCD_TS_NODE;
    const node = await startCluster();
    console.log(`The node runs until Ctrl-C. In another shell:\nexport ETCD_TS_NODE=${node.folder}`);
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => node.requestStop());
    await node.stopped;
  },
  exec(command) {
    runOrExit(`${requireKeptNode().folder}/enter`, command.length > 0 ? command : ["bash"]);
  },
  async load() {
    const node = requireKeptNode();
    refreshDist({ quick: true });
    for (const target of ["standard", "kubeadm"]) await loadImage(node, target);
  },
  down: () => requireKeptNode().destroy(),
};

const [name, ...rest] = process.argv.slice(2);
try {
  if (!Object.hasOwn(COMMANDS, name)) await runTests(process.argv.slice(2));
  else if (name !== "exec" && rest.length > 0) throw new Error(`${name} takes no arguments`);
  else await COMMANDS[name](rest);
} catch (error) {
  console.error(`test:cluster: ${error.message}`);
  process.exit(1);
}
