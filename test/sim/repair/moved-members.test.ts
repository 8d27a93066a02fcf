/** A majority with a copied data directory serves on evidence from the cluster, or on the operator's word. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { withClosing } from "../../../src/base/io/closing.ts";
import { BoltBackend } from "../../../src/etcd/disk/bolt/backend.ts";
import { keepingClaim } from "../../../src/recovery/markers/member-record.ts";
import { isVouched, isVouchRequested, vouch } from "../../../src/recovery/markers/vouch.ts";
import { assess } from "../../../src/recovery/rules/findings.ts";
import { DEFAULT_MODE } from "../../../src/recovery/rules/mode.ts";
import { surveyDataDir } from "../../../src/recovery/survey/survey.ts";
import { proofCause } from "../../../src/start/rules/start-doubt.ts";
import type { Image } from "../../support/fault-plans.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";
import { DIRS, overwrite, segmentsOf } from "./healing-cluster.ts";

type Three = [SimulatedNode, SimulatedNode, SimulatedNode];

const locationOf = ({ disk }: SimulatedNode) => ({ fileSystem: disk, dirs: { root: "data" } });

class MovingCluster extends PairCluster {
  /** Stops the member cleanly, and returns a copy of its files. */
  async stopAndCopy(node: SimulatedNode): Promise<Image> {
    await this.await(node.stopInProcess(), 30_000, "a stop");
    const image = await this.copyOf(node);
    this.crash(node, false);
    return image;
  }

  async copyOf(node: SimulatedNode): Promise<Image> {
    return (await this.images())[this.nodes.indexOf(node)]!;
  }

  /** The machine stays up, so its port refuses connections. */
  async putBack(node: SimulatedNode, files: Image): Promise<void> {
    node.wipe();
    node.hasPower = true;
    await this.await(install(node.disk, { files }), 60_000, "a copy");
  }

  async vouchFor(node: SimulatedNode): Promise<void> {
    assert.ok(await this.await(isVouchRequested(locationOf(node)), 5000, "the request"));
    await this.await(vouch(locationOf(node)), 5000, "the command");
  }

  /** Undefined if the member does not serve. */
  keysAt({ alive, running }: SimulatedNode): number | undefined {
    if (!alive || !running!.member.isPublished) return undefined;
    return Array.from({ length: 20 }, (_, i) => running!.member.state.store.index.get(`key${i}`)).filter(Boolean)
      .length;
  }

  async requireKeys(count: number, nodes: readonly SimulatedNode[]): Promise<void> {
    await this.require(`${count} keys are served`, () => nodes.every((node) => this.keysAt(node) === count), 40_000);
  }

  async requireVouchAdvice(node: SimulatedNode): Promise<void> {
    await this.run(30_000);
    assert.equal(this.keysAt(node), undefined);
    const last = this.log.lines.findLast((line) => line.node === node.name && "hint" in line.fields);
    assert.match(JSON.stringify(last?.fields.hint), /etcdutl vouch \S+data`/);
  }
}

function simulate(run: (cluster: MovingCluster, nodes: Three) => Promise<void>): Promise<void> {
  const cluster = new MovingCluster({ size: 3, isAuto: false }, 1);
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("all members vote", () => cluster.isWhole);
    await cluster.put(0, 5);
    await run(cluster, cluster.nodes as Three);
    cluster.findings.raise();
  });
}

for (const lost of ["before", "during"])
  test(`a member that is moved after a clean stop gives a quorum, if the third was lost ${lost} the move`, () =>
    simulate(async (cluster, [a, b, c]) => {
      if (lost === "before") cluster.crash(c, true);
      await cluster.run(5000);
      await cluster.putBack(b, await cluster.stopAndCopy(b));
      cluster.crash(c, true);
      await cluster.run(60_000);
      cluster.start(b);
      await cluster.requireKeys(5, [a, b]);
    }));

test("a moved member keeps its peer's confirmation over a power failure", () =>
  simulate(async (cluster, [a, b, c]) => {
    cluster.crash(c, true);
    await cluster.putBack(b, await cluster.stopAndCopy(b));
    await cluster.run(10_000);
    cluster.start(b);
    await cluster.require("the member runs", () => b.running !== undefined);
    for (const node of [a, b]) cluster.crash(node, true);
    for (const node of [a, b]) cluster.start(node);
    await cluster.requireKeys(5, [a, b]);
  }));

for (const witness of ["down", "cut off"])
  test(`an old copy from a clean stop elects no member that was ${witness} while the original took writes`, () =>
    simulate(async (cluster, [a, b, c]) => {
      const old = await cluster.stopAndCopy(b);
      await cluster.run(3000);
      if (witness === "down") cluster.crash(a, false);
      else cluster.network.isolate(a);
      cluster.start(b);
      await cluster.require("b and c have a leader", () => [b, c].some(({ running }) => running?.member.isLeader));
      await cluster.run(5000);
      await cluster.put(5, 10);
      cluster.crash(c, false);
      await cluster.putBack(b, old);
      if (witness === "down") cluster.start(a);
      else cluster.network.rejoin(a);
      await cluster.run(5000);
      cluster.start(b);
      await cluster.requireVouchAdvice(b);
      cluster.start(c);
      await cluster.requireKeys(10, [a, b, c]);
    }));

test("a copy that no peer can confirm votes once the operator vouches for it, and that word is then used up", () =>
  simulate(async (cluster, [a, b, c]) => {
    cluster.crash(c, true);
    await cluster.putBack(b, await cluster.copyOf(b));
    await cluster.run(5000);
    cluster.start(b);
    await cluster.requireVouchAdvice(b);
    await cluster.vouchFor(b);
    const vouched = await cluster.copyOf(b);
    await cluster.requireKeys(5, [a, b]);
    assert.equal(await cluster.await(isVouched(locationOf(b)), 5000, "a read"), false);
    await cluster.putBack(b, vouched);
    await cluster.run(5000);
    cluster.start(b);
    await cluster.requireVouchAdvice(b);
  }));

test("a member that returns with writes that were given up says so and serves nothing", () =>
  simulate(async (cluster, [a, b, c]) => {
    await cluster.run(2000);
    const old = await cluster.copyOf(b);
    cluster.crash(a, false);
    await cluster.require("b and c have a leader", () => [b, c].some(({ running }) => running?.member.isLeader));
    await cluster.put(5, 10);
    await cluster.run(2000);
    cluster.crash(c, false);
    await cluster.putBack(b, old);
    for (const node of [a, b]) cluster.start(node);
    await cluster.requireVouchAdvice(b);
    await cluster.vouchFor(b);
    await cluster.requireKeys(5, [a, b]);
    await cluster.put(10, 20);
    cluster.start(c);
    await cluster.run(30_000);
    assert.equal(cluster.log.lines.filter(({ message }) => message.includes("the cluster has given up")).length, 1);
    assert.equal(cluster.keysAt(c), undefined);
  }));

test("a member whose WAL has lost its end takes the writes from its only peer once the operator vouches for it", () =>
  simulate(async (cluster, [a, b, c]) => {
    const early = await cluster.copyOf(b);
    await cluster.put(5, 10);
    await cluster.run(2000);
    for (const node of [b, c]) cluster.crash(node, false);
    for (const [path, bytes] of early)
      if (path.endsWith(".wal")) await cluster.await(overwrite(b.disk, `data/${path}`, 0, bytes), 5000, "a lost write");
    cluster.start(b);
    await cluster.require("the start is refused", () => cluster.exits.has(b));
    await cluster.run(100);
    await cluster.vouchFor(b);
    await cluster.requireKeys(10, [a, b]);
  }));

for (const isNewest of [false, true])
  test(`two intact copies ${isNewest ? "wait for the operator beside a newer" : "serve beside a"} damaged one`, () =>
    simulate(async (cluster, [a, b, c]) => {
      await cluster.run(2000);
      const images = await cluster.images();
      await cluster.put(5, 10);
      await cluster.run(2000);
      if (isNewest) images[2] = await cluster.copyOf(c);
      for (const [at, node] of cluster.nodes.entries()) await cluster.putBack(node, images[at]!);
      const [segment] = await cluster.await(segmentsOf(c.disk), 5000, "a listing");
      await cluster.await(overwrite(c.disk, segment!, 300, new Uint8Array(16).fill(7)), 5000, "the damage");
      cluster.start(c);
      await cluster.run(3000);
      for (const node of [a, b]) cluster.start(node);
      if (isNewest) {
        await cluster.requireVouchAdvice(a);
        for (const node of [a, b]) await cluster.vouchFor(node);
      }
      await cluster.requireKeys(5, [a, b]);
    }));

for (const how of ["online", "offline"])
  test(`a database does not count as replaced after an ${how} defragmentation`, () =>
    simulate(async (cluster, [a]) => {
      const before = (await cluster.await(a.disk.stat(DIRS.db), 5000, "a read"))!.identity;
      if (how === "online")
        await cluster.await(a.running!.member.state.backend.defragment(), 30_000, "a defragmentation");
      await cluster.run(2000);
      cluster.crash(a, true);
      const location = { fileSystem: a.disk, clock: cluster.world, dirs: DIRS };
      const defragment = async (): Promise<void> => {
        const backend = await BoltBackend.open({ ...location, logger: a.logger, path: DIRS.db, cacheBytes: 1 << 20 });
        await withClosing(backend, () => keepingClaim(location, () => backend.defragment()));
      };
      if (how === "offline") await cluster.await(defragment(), 30_000, "a defragmentation");
      const facts = await cluster.await(surveyDataDir(location, { isThorough: false }), 30_000, "a survey");
      assert.notEqual(facts.database.identity, before);
      assert.equal(proofCause(facts, assess(facts, DEFAULT_MODE)), undefined);
    }));

for (const isCopy of [false, true])
  test(`a member at a new address that is reached only when ready serves${isCopy ? " on a vouched copy" : ""}`, () =>
    simulate(async (cluster, [a, b, c]) => {
      const files = await cluster.stopAndCopy(c);
      if (isCopy) await cluster.putBack(c, files);
      // Nobody reaches the listener of a member that does not run yet.
      cluster.change = ({ peers }) => ({ peers: { ...peers, listen: async () => async () => undefined } });
      cluster.flags.set(c, { listenPeerUrls: [hostUrl("http", "10.0.0.9:2380")] });
      cluster.start(c);
      if (isCopy) {
        await cluster.requireVouchAdvice(c);
        await cluster.vouchFor(c);
      }
      await cluster.requireKeys(5, [a, b, c]);
    }));
