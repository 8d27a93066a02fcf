/** Kubernetes on a node, set up with the commands of docs/guide/kubernetes.md. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseAllDocuments, stringify } from "yaml";
import { guide } from "../../real/manual/shell.ts";
import { imageArchive, loadImage, loadKubernetesImages } from "./images.ts";
import { KubeNode, startNode } from "./kube-node.ts";
import { nodeAddress } from "./node-files.ts";
import { createStorage } from "./storage.ts";

const KUBELET = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  cgroupDriver: "cgroupfs",
  // The next four settings are part of the node's confinement.
  protectKernelDefaults: true,
  makeIPTablesUtilChains: false,
  oomScoreAdj: 0,
  maxOpenFiles: 20_000,
  clusterDNS: [nodeAddress(1)],
  // The host's disk may be nearly full, and no image can be pulled again.
  imageGCHighThresholdPercent: 100,
  evictionHard: { "memory.available": "100Mi" },
};

const NO_ELECTION = { extraArgs: [{ name: "leader-elect", value: "false" }] };
/** Settings for a single node. On a busy machine, these components would lose their leases and exit. */
export const UNELECTED: object = { controllerManager: NO_ELECTION, scheduler: NO_ELECTION };

/** With the TTL and cache that kubeadm configures. */
const COREFILE = `.:53 {
  bind ${nodeAddress(1)}
  kubernetes cluster.local in-addr.arpa {
    kubeconfig /etc/kubernetes/admin.conf kubernetes-admin@kubernetes
    pods insecure
    ttl 30
  }
  cache 30
}
`;

/** Imports the images of the control plane, and follows "Prepare the nodes". */
export async function prepareNode(node: KubeNode): Promise<void> {
  await loadKubernetesImages(node);
  await node.sh([`ln -s ${await imageArchive("kubeadm")} etcd-ts.tar`, guide("kubernetes", "Prepare the nodes")[1]!]);
  // These checks fail in a cluster without the CoreDNS add-on.
  const ignored = "ignorePreflightErrors: [CoreDNSUnsupportedPlugins, CoreDNSMigration]";
  await node.sh(`sed -i 's/^apply:/&\\n  ${ignored}/' /etc/kubernetes/upgrade.yaml`);
}

/** Adds a test node's settings to init.yaml, and `settings` to its ClusterConfiguration. */
export async function configureInit(node: KubeNode, settings: object = {}): Promise<void> {
  const path = node.hostPath("/etc/kubernetes/init.yaml");
  const [init, cluster] = parseAllDocuments(readFileSync(path, "utf8")).map((each) => each.toJS() as object);
  const [kubernetesVersion] = /v[\d.]+/.exec(await node.sh("kubeadm version --output=short"))!;
  const documents = [
    {
      ...init,
      localAPIEndpoint: { advertiseAddress: nodeAddress(1) },
      nodeRegistration: { taints: [] },
      timeouts: { controlPlaneComponentHealthCheck: "8m", kubernetesAPICall: "3m" },
    },
    { ...cluster, kubernetesVersion, dns: { disabled: true }, proxy: { disabled: true }, ...settings },
    KUBELET,
  ];
  writeFileSync(path, documents.map((each) => stringify(each)).join("---\n"));
}

/** The node that `scripts/kubelet-node.ts up` keeps, if ETCD_TS_NODE names one. */
export function keptNode(): KubeNode | undefined {
  const folder = process.env["ETCD_TS_NODE"];
  if (folder === undefined || folder === "") return undefined;
  if (!existsSync(join(folder, "enter"))) throw new Error(`no node runs in ${folder}, which ETCD_TS_NODE names`);
  return new KubeNode(resolve(folder));
}

/** A cluster of one node with DNS, storage and both images. Uses the kept node if there is one. */
export async function startCluster(): Promise<KubeNode> {
  const kept = keptNode();
  if (kept !== undefined) return kept;
  const node = await startNode();
  try {
    await prepareNode(node);
    await configureInit(node, UNELECTED);
    await Promise.all([node.sh("kubeadm init --config /etc/kubernetes/init.yaml"), loadImage(node, "standard")]);
    writeFileSync(node.hostPath("/etc/Corefile"), COREFILE);
    await node.sh("setsid --fork /opt/coredns/bin/coredns -conf /etc/Corefile &> /var/log/coredns.log < /dev/null");
    await createStorage(node);
    await node.until([
      "getent hosts kubernetes.default.svc.cluster.local",
      "kubectl get serviceaccount default",
      "kubectl wait --for=condition=Ready node/node1",
    ]);
    return node;
  } catch (error) {
    console.error((await node.run("tail -n 15 /var/log/*.log /var/log/containers/*")).stdout);
    await node.stop();
    throw error;
  }
}
