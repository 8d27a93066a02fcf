/** The entry point of the worker thread that compresses, encrypts and uploads for a member. */

import { setImmediate } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { forwardWarnings } from "../../../base/io/node/worker-warnings.ts";
import { loadEncrypter } from "../archive/encryption.ts";
import { openStore } from "../open-archive.ts";
import { type RepairRequest, serveRepair } from "../repair/archived-database.ts";
import { type FirstStartRequest, serveFirstStart } from "../restore/first-start.ts";
import { serveSnapshotStart } from "../restore/snapshot-start.ts";
import { type ArchiveWriter, StoreWriter } from "./archive-writer.ts";

export interface WriterSettings {
  readonly url: string;
  readonly recipients: readonly string[];
}

export interface WorkerCall {
  readonly id: number;
  /** The method to call. `open` only validates the settings. */
  readonly method: keyof ArchiveWriter | "open" | "firstStart" | "snapshotStart" | "repair";
  readonly args: readonly unknown[];
}

export interface WorkerReply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

let opening: Promise<ArchiveWriter> | undefined;

async function open({ url, recipients }: WriterSettings): Promise<ArchiveWriter> {
  // Use no long retries. The member retries by itself, and must see a failure in time to let another member take over
  // the backup.
  return new StoreWriter(await openStore(url, { patienceMs: 0 }), await loadEncrypter(recipients), setImmediate);
}

async function handle({ id, method, args }: WorkerCall): Promise<WorkerReply> {
  try {
    if (method === "firstStart")
      return { id, result: await serveFirstStart((workerData as WriterSettings).url, args[0] as FirstStartRequest) };
    if (method === "snapshotStart")
      return { id, result: await serveSnapshotStart((workerData as WriterSettings).url, args[0] as FirstStartRequest) };
    if (method === "repair")
      return { id, result: await serveRepair((workerData as WriterSettings).url, args[0] as RepairRequest) };
    opening ??= open(workerData as WriterSettings);
    const writer = await opening;
    return { id, result: method === "open" ? undefined : await Reflect.apply(writer[method], writer, args) };
  } catch (error) {
    return { id, error: reasonOf(error) };
  }
}

if (parentPort !== null) forwardWarnings(parentPort);
parentPort?.on("message", (call: WorkerCall) => {
  void handle(call).then((reply) => parentPort?.postMessage(reply));
});
