/** The chart's pods as containers of the image, with TLS, authentication and encrypted backups. */
import assert from "node:assert/strict";
import { chmodSync, chownSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { CertificateAuthority } from "../../support/certificate-authority.ts";
import type { MemberAddress } from "../member-network.ts";
import { run } from "../reference.ts";
import { RELEASE, renderedSpec } from "./chart.ts";
import { writeFiles } from "./container.ts";
import type { Image } from "./image.ts";
import { Pod, type PodSpec } from "./pod.ts";
import { must } from "./sandbox.ts";

interface Site {
  readonly folder: string;
  readonly image: Image;
  readonly addresses: readonly MemberAddress[];
}

const PLAIN = { tls: { enabled: false } };
const podName = (ordinal: number): string => `${RELEASE}-etcd-${ordinal}`;

/** Secrets and claims are directories in the site's folder, and a hosts file stands in for the cluster's DNS. */
class StatefulSet implements AsyncDisposable {
  readonly pods: Pod[] = [];
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  create(ordinals: readonly number[], values: object): Pod[] {
    const { folder, image, addresses } = this.#site;
    const { serviceName, template } = renderedSpec("StatefulSet", values) as {
      serviceName: string;
      template: { spec: PodSpec };
    };
    const hosts = addresses.map(({ client }) => client.split(":")[0]!);
    const records = hosts.map((host, i) => `${host} ${podName(i)}.${serviceName}.store.svc.cluster.local\n`).join("");
    return ordinals.map((ordinal) => {
      const name = podName(ordinal);
      this.pods[ordinal] = new Pod(template.spec, {
        name,
        image,
        address: hosts[ordinal]!,
        network: addresses[ordinal]!.command.at(-1)!,
        hostsFile: join(writeFiles(join(folder, name), { hosts: records }), "hosts"),
        directoryOf: (volume) => {
          const shared = volume.secret?.secretName ?? volume.persistentVolumeClaim?.claimName;
          const directory = writeFiles(join(folder, shared ?? `${name}/${volume.name}`), {});
          // As the kubelet does for fsGroup.
          chownSync(directory, 0, template.spec.securityContext.fsGroup!);
          chmodSync(directory, 0o2775);
          return directory;
        },
      });
      return this.pods[ordinal];
    });
  }

  async start(ordinals: readonly number[], values: object): Promise<void> {
    for (const pod of this.create(ordinals, values)) await pod.untilProbesPass();
  }

  async wipe(ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) {
      await this.pods[ordinal]![Symbol.asyncDispose]();
      rmSync(join(this.#site.folder, podName(ordinal)), { recursive: true });
    }
  }

  /** Runs etcdctl with retries, since an election may be in progress. */
  etcdctl(ordinal: number, words: string): Promise<string> {
    const pod = this.pods[ordinal]!;
    return pod.until(words, () =>
      pod.exec("etcdctl", "--user=root:secret", "--command-timeout=60s", ...words.split(" ")),
    );
  }

  /** Checks that the first `count` pods are the only members, are voters and have the key. Returns their IDs. */
  async voters(count: number): Promise<string[]> {
    for (let i = 0; i < count; i++) assert.equal(await this.etcdctl(i, "get greeting"), "greeting\nhello\n");
    const list = await this.etcdctl(0, "member list");
    assert.equal(list.trim().split("\n").length, count, list);
    const idOf = (i: number): string | undefined =>
      new RegExp(`^(\\w+), started, ${podName(i)}, .*, false$`, "m").exec(list)?.[1];
    return Array.from({ length: count }, (_, i) => idOf(i) ?? assert.fail(list));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const pod of this.pods) await pod[Symbol.asyncDispose]();
  }
}

/** Creates the Secrets, with a certificate for the names that the chart requests, and returns the values. */
function securedValues(folder: string): object {
  const identity = must(["age-keygen"]);
  const recipients = [/age1\w+/.exec(identity)![0]];
  const values = {
    tls: { certManager: { issuerRef: { name: "ca" } } },
    auth: { rootPasswordSecret: "root" },
    backup: { url: "file:///backup/demo", existingClaim: "archive", recipients, restore: true, identitySecret: "age" },
  };
  const { secretName, dnsNames } = renderedSpec("Certificate", values) as { secretName: string; dnsNames: string[] };
  const authority = new CertificateAuthority("chart CA");
  const { cert, key } = authority.issue({ hosts: dnsNames });
  writeFiles(join(folder, secretName), { "ca.crt": authority.cert, "tls.crt": cert, "tls.key": key });
  const client = authority.issue({ commonName: "application", hosts: [] });
  writeFiles(folder, { "ca.crt": authority.cert, "client.pem": client.cert + client.key, "peer.pem": cert + key });
  writeFiles(join(folder, "root"), { password: "secret" });
  writeFiles(join(folder, "age"), { identity });
  return values;
}

export async function chartScenario(t: TestContext, site: Site): Promise<void> {
  await using set = new StatefulSet(site);
  const values = securedValues(site.folder);
  let ids: string[] = [];

  await t.test("without TLS, one member is live but not ready, and three form a cluster", async () => {
    const [alone] = set.create([0], PLAIN);
    await alone!.untilProbesPass(["startup", "liveness"]);
    assert.equal(await alone!.passes("readiness"), false);
    await set.start([1, 2], PLAIN);
    await set.etcdctl(0, "put greeting hello");
    await set.voters(3);
    await set.wipe([0, 1, 2]);
  });

  await t.test("three members survive a full restart", async () => {
    await set.start([0, 1, 2], values);
    await set.etcdctl(0, "put greeting hello");
    ids = await set.voters(3);
    assert.deepEqual(await Promise.all(set.pods.map((pod) => pod.stop())), [0, 0, 0]);
    await set.start([0, 1, 2], values);
    assert.deepEqual(await set.voters(3), ids);
  });

  await t.test("an application's certificate opens the client port, but not the peer port", () => {
    const host = `${podName(0)}.${RELEASE}-etcd-members.store.svc.cluster.local`;
    const opens = (port: number, certificate: string): boolean => {
      const files = ["--cacert", join(site.folder, "ca.crt"), "--cert", join(site.folder, certificate)];
      const resolve = ["--resolve", `${host}:${port}:${site.addresses[0]!.client.split(":")[0]}`];
      return run(["curl", "--fail", ...files, ...resolve, `https://${host}:${port}/version`]).code === 0;
    };
    assert.deepEqual(
      [opens(2379, "client.pem"), opens(2380, "peer.pem"), opens(2380, "client.pem")],
      [true, true, false],
    );
  });

  await t.test("a member with a wiped volume replaces itself", async () => {
    await set.wipe([0]);
    await set.start([0], values);
    const [replaced, ...kept] = await set.voters(3);
    assert.notEqual(replaced, ids[0]);
    assert.deepEqual(kept, ids.slice(1));
  });

  await t.test("the cluster grows to five under authentication, and the old pods restart in turn", async () => {
    for (const words of ["user add root:secret", "auth enable"]) await set.etcdctl(0, words);
    await set.start([3, 4], { ...values, replicas: 5 });
    for (const ordinal of [2, 1, 0]) {
      await set.pods[ordinal]!.stop();
      await set.start([ordinal], { ...values, replicas: 5 });
    }
    ids = await set.voters(5);
  });

  await t.test("a removed member does not come back when its pod restarts", async () => {
    await set.etcdctl(0, `member remove ${ids[4]}`);
    await set.pods[4]!.exitCode();
    await set.create([4], { ...values, replicas: 5 })[0]!.exitCode();
    assert.deepEqual(await set.voters(4), ids.slice(0, 4));
  });

  await t.test("after the loss of all volumes, the cluster starts from the backup", async () => {
    await set.wipe([0, 1, 2, 3, 4]);
    await set.start([0, 1, 2], values);
    await set.voters(3);
  });
}
