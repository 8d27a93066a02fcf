/** A control-plane node for real kubeadm: a directory as its root, and a network namespace. It has no kubelet. */
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parse } from "yaml";
import type { MemberAddress } from "../member-network.ts";
import { repository } from "../reference.ts";
import { copyPrograms, writeFiles } from "./container.ts";
import type { Image } from "./image.ts";
import { Pod, type PodSpec } from "./pod.ts";
import { execute, must } from "./sandbox.ts";

interface Manifest {
  readonly metadata: { readonly annotations?: object };
  readonly spec: PodSpec;
}

export class KubeadmNode {
  readonly name: string;
  readonly root: string;
  readonly address: string;
  /** The command prefix that enters its network namespace. */
  readonly enter: readonly string[];

  constructor(root: string, { client, command }: MemberAddress) {
    this.name = basename(root);
    this.root = root;
    this.address = client.split(":")[0]!;
    this.enter = command;
    cpSync(join(repository, "contrib/kubeadm"), this.path(""), { recursive: true });
    writeFiles(join(root, "etc"), { hosts: "127.0.0.1 localhost\n" });
    // An upgrade copies the data directory with cp.
    copyPrograms(["cp"], root);
    writeFiles(join(root, "dev"), { null: "" });
    // kubeadm looks for a default route even when it is given an address.
    mkdirSync(join(root, "proc"));
    must([...command, "ip", "route", "add", "default", "dev", "eth0"]);
  }

  /** A path under the node's /etc/kubernetes. */
  path(name: string): string {
    return join(this.root, "etc/kubernetes", name);
  }

  kubeadm(words: string): Promise<string> {
    const script = 'mount -t proc proc "$0/proc" && exec kubeadm --rootfs="$0" "$@"';
    return execute([...this.enter, "sh", "-c", script, this.root, ...words.split(" ")]);
  }

  manifest(component: string): Manifest {
    return parse(readFileSync(this.path(`manifests/${component}.yaml`), "utf8")) as Manifest;
  }

  /** The object that a kubelet creates for a static pod. kubeadm finds the members by it, and waits for its hash. */
  mirrorPod(component: string): object {
    const manifest = this.manifest(component);
    const hash = createHash("sha256").update(JSON.stringify(manifest)).digest("hex");
    const annotations = {
      ...manifest.metadata.annotations,
      "kubernetes.io/config.hash": hash,
      "kubernetes.io/config.mirror": "1",
    };
    const metadata = { ...manifest.metadata, name: `${component}-${this.name}`, annotations };
    return { ...manifest, metadata, spec: { ...manifest.spec, nodeName: this.name } };
  }

  startEtcd(image: Image): Pod {
    return new Pod(this.manifest("etcd").spec, {
      name: this.name,
      image,
      address: this.address,
      network: this.enter.at(-1)!,
      hostsFile: join(this.root, "etc/hosts"),
      directoryOf: ({ name, hostPath }) => writeFiles(join(this.root, hostPath?.path ?? name), {}),
    });
  }
}
