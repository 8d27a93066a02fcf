/** Faults that make one member sick without stopping it. Each function returns the function that ends its fault. */
import type { Prng } from "../support/prng.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

/** The process gets 2% of a core: it runs in short bursts, one in each `periodMs`. */
export function starve({ world }: SimulatedCluster, { process }: SimulatedNode, periodMs = 100): () => void {
  process.stop({ isQueued: true });
  let pause = world.setTimer(0, () => undefined);
  const bursts = world.setRepeating(periodMs, () => {
    process.continue();
    pause = world.setTimer(0.02 * periodMs, () => process.stop({ isQueued: true }));
  });
  return () => {
    bursts.cancel();
    pause.cancel();
    process.continue();
  };
}

/**
 * Gives the process a permanent CPU limit. In each 100 ms period in which it exhausts its quota, it is paused after a
 * burst whose length varies by a third. The periods of different members are not aligned.
 */
export function limitCpu(
  { world }: SimulatedCluster,
  { process }: SimulatedNode,
  { limit, isExhausted, prng }: { readonly limit: number; readonly isExhausted: () => boolean; readonly prng: Prng },
): void {
  process.cpuLimit = limit;
  world.setTimer(prng.integer(100), () =>
    world.setRepeating(100, () => {
      process.continue();
      if (isExhausted())
        world.setTimer((100 * limit * (2 + 2 * prng.next())) / 3, () => process.stop({ isQueued: true }));
    }),
  );
}

/** The member's links lose a tenth of their packets, which TCP sends again. */
export function losePackets({ network }: SimulatedCluster, { name }: SimulatedNode): () => void {
  network.lossy.add(name);
  return () => void network.lossy.delete(name);
}

export function cutLink({ network }: SimulatedCluster, one: SimulatedNode, other: SimulatedNode): () => void {
  network.block(one.name, other.name);
  network.block(other.name, one.name);
  return () => network.healAll();
}

/** Each sync of the WAL takes that long. */
export function slowDisk(cluster: SimulatedCluster, node: SimulatedNode, stallMs: number): () => void {
  cluster.blameDisk(node);
  node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs, times: Number.POSITIVE_INFINITY });
  return () => node.disk.clearFaults();
}
