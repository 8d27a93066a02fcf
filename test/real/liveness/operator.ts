/** Does the steps of a sequence on the machines of one site. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readdir, rename } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { unreachable } from "../../../src/base/assert.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { CutProxy } from "../../support/cut-proxy.ts";
import { pasted } from "../../support/pasted.ts";
import { backUp, backupOf, copy, putBack, remove } from "../procedures/files.ts";
import { restore } from "../procedures/restores.ts";
import { base64, clusterOf, type Machine, type Site, shell } from "../procedures/site.ts";
import { reference } from "../reference.ts";
import type { Step } from "./sequence.ts";
import { vouchCommand } from "./vouching.ts";

/** More than the default --snapshot-count, so that a member that misses them needs a snapshot, even after restarts. */
const FLOOD_ENTRIES = 10_200;
const FLOOD_CALLERS = 200;
/** Long enough for the work that a member does every second. */
const IDLE_MS = 1500;
const POLL_MS = 200;

const portOf = (url: string): number => Number(new URL(url).port);

export class Operator {
  /** The commands that were pasted to vouch for a member's data. */
  readonly vouched: string[] = [];
  readonly #site: Site;
  readonly #lastRelease: readonly string[];
  readonly #forwarders = new Map<Machine, { readonly proxy: CutProxy; readonly isGated: boolean }>();
  /** The cluster's member list. */
  #members: Machine[] = [];
  #inFileBackup: readonly string[] = [];
  #inSnapshot: readonly string[] = [];

  /** `lastRelease` is the command of the server that an upgrade begins with. */
  constructor(site: Site, lastRelease: readonly string[]) {
    this.#site = site;
    this.#lastRelease = lastRelease;
  }

  async do({ action, on, mayAsk = [] }: Step): Promise<unknown> {
    const site = this.#site;
    const machines = this.#members.filter(({ name }) => on.includes(name));
    const first = machines[0]!;
    const snapshot = join(site.folder, "snapshot.db");
    switch (action) {
      case "found":
        return this.#found(on, site.server);
      case "found with etcd":
        return this.#found(on, [reference("etcd")!]);
      case "found with the last release":
        return this.#found(on, this.#lastRelease);
      case "serve":
        return this.#serve(machines, mayAsk);
      case "idle":
        return sleep(IDLE_MS);
      case "flood":
        return this.#flood(first);
      case "compact":
        return site.insist(first, async () => {
          const { header } = await site.call<{ header: { revision: string } }>(first, "kv/put", { key: base64("c") });
          await site.call(first, "kv/compaction", { revision: header.revision, physical: true });
        });
      case "defragment":
        for (const each of machines)
          await site.insist(each, () => site.call(each, "maintenance/defragment", {}, 30_000));
        return;
      case "save a snapshot":
        this.#inSnapshot = site.acknowledged;
        return site.insist(first, () => site.etcdctl(first, "snapshot", "save", snapshot));
      case "back up":
        this.#inFileBackup = site.acknowledged;
        for (const machine of machines) {
          await remove(backupOf(machine));
          await backUp(machine, await readdir(`${machine.dataDir}/member`));
        }
        return;
      case "add":
        return this.#add(on[0]!);
      case "remove":
        return this.#remove(first);
      case "update the peer URL":
        return this.#updatePeerUrl(first);
      case "stop":
        return site.stop(machines);
      case "kill":
        return site.stop(machines, "SIGKILL");
      case "kill during writes":
        return this.#killDuringWrites(machines);
      case "defragment offline":
        return shell(site.etcdutl[0]!, ...site.etcdutl.slice(1), "defrag", `--data-dir=${first.dataDir}`);
      case "mv":
        return this.#move(first);
      case "cp -a":
        await rename(first.dataDir, `${first.dataDir}.small`);
        await copy(`${first.dataDir}.small`, first.dataDir);
        return remove(`${first.dataDir}.small`);
      case "listen behind a forwarder":
        return this.#forward(first, { isGated: false });
      case "listen behind a readiness gate":
        return this.#forward(first, { isGated: true });
      case "put back":
        return putBack(first);
      case "roll back":
        site.acknowledged = this.#inFileBackup;
        return Promise.all(machines.map(putBack));
      case "restore the snapshot":
        site.acknowledged = this.#inSnapshot;
        return this.#restore(machines, snapshot);
      case "start":
        for (const machine of machines) this.#start(machine);
        return;
      default:
        return unreachable(action);
    }
  }

  async close(): Promise<void> {
    for (const { proxy } of this.#forwarders.values()) await proxy.close();
    await this.#site.close();
  }

  async #found(names: readonly string[], command: readonly string[]): Promise<void> {
    for (const name of names) this.#members.push(await this.#site.machine(name));
    for (const machine of this.#members) {
      machine.flags = [`--initial-cluster=${clusterOf(this.#members)}`];
      this.#site.start(machine, { command });
    }
  }

  /** Demands service. Meanwhile it vouches once for each member that may ask for that, and does. */
  async #serve(machines: readonly Machine[], mayAsk: readonly string[]): Promise<void> {
    const asking = new Set(machines.filter(({ name }) => mayAsk.includes(name)));
    const served = this.#site.serve(machines).then(() => true);
    while (!(await Promise.race([served, sleep(POLL_MS, false)]))) {
      for (const machine of asking) {
        const command = vouchCommand(this.#site.log(machine));
        if (command === undefined) continue;
        asking.delete(machine);
        this.vouched.push(command);
        const { code, stderr } = await pasted(command);
        assert.equal(code, 0, `${command}\n${stderr}`);
      }
    }
  }

  /** Deletions of a missing key fill the Raft log, but not the database, so the log cannot replace a snapshot. */
  async #flood(machine: Machine): Promise<void> {
    const client = new EtcdClient({ endpoints: machine.clientUrl });
    let left = FLOOD_ENTRIES;
    const caller = async (): Promise<void> => {
      while (left-- > 0) await this.#site.insist(machine, () => client.delete("missing"));
    };
    await Promise.all(Array.from({ length: FLOOD_CALLERS }, caller)).finally(() => client.close());
  }

  async #killDuringWrites(machines: readonly Machine[]): Promise<void> {
    const site = this.#site;
    const writes = machines.flatMap((machine) => [site.writeOnce(machine), site.writeOnce(machine)]);
    const settled = Promise.allSettled(writes);
    await Promise.race([settled, Promise.any(writes)]).catch(() => undefined);
    await site.stop(machines, "SIGKILL");
    await settled;
  }

  async #add(name: string): Promise<void> {
    const machine = await this.#site.machine(name);
    await this.#site.join(this.#members, machine);
    this.#members.push(machine);
  }

  async #remove(machine: Machine): Promise<void> {
    const site = this.#site;
    this.#members = this.#members.filter((each) => each !== machine);
    const peer = this.#members.find(({ running }) => running !== undefined)!;
    await site.insist(peer, async () => {
      const listed = await site.listed(peer, machine);
      if (listed !== undefined) await site.call(peer, "cluster/member/remove", { ID: listed.ID }, 20_000);
    });
    await site.stop([machine]);
  }

  async #updatePeerUrl(machine: Machine): Promise<void> {
    const site = this.#site;
    const peerUrl = await site.freeUrl();
    const { ID } = (await site.insist(machine, () => site.listed(machine, machine)))!;
    await site.insist(machine, () => site.call(machine, "cluster/member/update", { ID, peerURLs: [peerUrl] }, 20_000));
    await this.#endForwarding(machine);
    machine.peerUrl = machine.listenPeerUrl = peerUrl;
  }

  async #move(machine: Machine): Promise<void> {
    const before = { ...machine };
    machine.dataDir += "-moved";
    await rename(before.dataDir, machine.dataDir);
    await rename(`${before.dataDir}.log`, `${machine.dataDir}.log`);
    if (existsSync(backupOf(before))) await rename(backupOf(before), backupOf(machine));
  }

  async #restore(machines: readonly Machine[], snapshot: string): Promise<void> {
    const cluster = `--initial-cluster=${clusterOf(this.#members)}`;
    for (const machine of machines) {
      await remove(machine.dataDir);
      await restore(this.#site.etcdutl, snapshot, machine, cluster);
      machine.flags = [cluster];
    }
  }

  /** The peer URL stays, as that of a Service does when its pod gets a new address. */
  async #forward(machine: Machine, { isGated }: { isGated: boolean }): Promise<void> {
    await this.#endForwarding(machine);
    machine.listenPeerUrl = await this.#site.freeUrl();
    const proxy = await CutProxy.start(portOf(machine.listenPeerUrl), portOf(machine.peerUrl));
    this.#forwarders.set(machine, { proxy, isGated });
  }

  async #endForwarding(machine: Machine): Promise<void> {
    await this.#forwarders.get(machine)?.proxy.close();
    this.#forwarders.delete(machine);
  }

  #start(machine: Machine): void {
    const forwarder = this.#forwarders.get(machine);
    this.#site.start(machine);
    if (forwarder?.isGated) void forwardOnceReady(machine, forwarder.proxy);
  }
}

async function forwardOnceReady(machine: Machine, proxy: CutProxy): Promise<void> {
  proxy.refuses = true;
  for (const { running } = machine; machine.running === running && proxy.refuses; await sleep(POLL_MS)) {
    const probe = fetch(`${machine.clientUrl}/readyz`, { signal: AbortSignal.timeout(3000) });
    const response = await probe.catch(() => undefined);
    await response?.body?.cancel();
    if (response?.ok && machine.running === running) proxy.refuses = false;
  }
}
