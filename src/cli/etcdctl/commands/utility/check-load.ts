/** Code shared by `check perf` and `check datascale`: parallel puts, latency statistics and cleanup. */

import { utf8 } from "../../../../base/bytes.ts";
import { goQuote } from "../../../../base/go/go-quote.ts";
import { NodeRandom } from "../../../../base/io/node/random.ts";
import { READ_ONLY_PREFIX } from "../../../../base/proto/follow-methods.ts";
import { KVService, MaintenanceService } from "../../../../base/proto/generated/rpc.ts";
import { changing } from "../../../../base/text/printed-command.ts";
import { shellCommand } from "../../../../base/text/shell-quote.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { writeOut } from "../../../print/output.ts";
import { prefixRange } from "../../arguments/operations.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { type ClientSettings, clock, connect, failed } from "../../connection/session.ts";

const MAINTENANCE_MS = 30_000;
const LOADS: Readonly<Record<string, "s" | "m" | "l" | "xl">> = {
  s: "s",
  small: "s",
  m: "m",
  medium: "m",
  l: "l",
  large: "l",
  xl: "xl",
  xLarge: "xl",
};

export function loadModel(name: string): "s" | "m" | "l" | "xl" {
  const model = LOADS[name];
  if (model === undefined) throw new CommandExit(ExitCode.BadFeature, `unknown load option ${name}`);
  return model;
}

/** Throws if `prefix` has keys, because a check writes under it and then deletes the whole prefix. */
export async function requireEmpty(connection: Connection, prefix: string, quote: string): Promise<void> {
  let isEmpty: boolean;
  try {
    const reply = await connection.call(KVService.range, { ...prefixRange(prefix), limit: 1 }, undefined);
    isEmpty = reply.kvs.length === 0;
  } catch (error) {
    throw failed(error);
  }
  if (isEmpty) return;
  // DIVERGES: etcd advises deleting the keys under any prefix, although they may belong to an application.
  if (!/^\/etcdctl-check-[\w/-]+$/.test(prefix))
    throw new CommandExit(ExitCode.InvalidInput, `prefix ${goQuote(prefix)} has keys. Choose an unused --prefix`);
  const hint = quote + shellCommand(changing`etcdctl del --prefix ${prefix}`) + quote;
  throw new CommandExit(ExitCode.InvalidInput, `prefix ${goQuote(prefix)} has keys. Delete with ${hint} first`);
}

/** The latency statistics, in seconds, and the error counts of one check. */
export class LoadReport {
  readonly #startMs: number;
  readonly errors: Map<string, number> = new Map();
  #count = 0;
  #sum = 0;
  #squares = 0;
  slowest = 0;

  constructor() {
    this.#startMs = clock.now();
  }

  add(seconds: number): void {
    this.#count++;
    this.#sum += seconds;
    this.#squares += seconds * seconds;
    this.slowest = Math.max(this.slowest, seconds);
  }

  fail(message: string): void {
    this.errors.set(message, (this.errors.get(message) ?? 0) + 1);
  }

  get done(): number {
    return this.#count;
  }

  get perSecond(): number {
    return this.#count / ((clock.now() - this.#startMs) / 1000);
  }

  get deviation(): number {
    if (this.#count === 0) return 0;
    const mean = this.#sum / this.#count;
    return Math.sqrt(Math.max(0, this.#squares / this.#count - mean * mean));
  }
}

/**
 * Puts random keys on all connections in parallel, one put at a time per connection, until `next` resolves to false.
 */
export async function putInParallel(
  connections: readonly Connection[],
  shape: { readonly prefix: string; readonly keyBytes: number; readonly valueBytes: number },
  next: () => Promise<boolean>,
  report: LoadReport,
): Promise<void> {
  const random = new NodeRandom();
  const value = new Uint8Array(shape.valueBytes);
  const prefix = utf8(shape.prefix);
  // A read-only standby rejects every put. Fail with that error, because the report would blame its speed.
  let refusal: ClientError | undefined;
  await Promise.all(
    connections.map(async (connection) => {
      while (refusal === undefined && (await next())) {
        const key = new Uint8Array(prefix.length + shape.keyBytes);
        key.set(prefix);
        key.set(random.bytes(8), prefix.length);
        const start = clock.now();
        try {
          await connection.call(KVService.put, { key, value }, undefined);
          report.add((clock.now() - start) / 1000);
        } catch (error) {
          if (!(error instanceof ClientError)) throw error;
          if (error.message.includes(READ_ONLY_PREFIX)) refusal = error;
          report.fail(error.message);
        }
      }
    }),
  );
  if (refusal !== undefined) throw failed(refusal);
}

/** Deletes the check's keys and returns the revision of the deletion. Throws {@link ClientError}. */
export async function deleteKeys(connection: Connection, prefix: string): Promise<number> {
  const reply = await connection.call(KVService.deleteRange, prefixRange(prefix), clock.now() + MAINTENANCE_MS);
  return reply.header?.revision ?? 0;
}

export async function compactAfterCheck(connection: Connection, revision: number): Promise<void> {
  writeOut(`Compacting with revision ${revision}\n`);
  try {
    await connection.call(KVService.compact, { revision, physical: true }, clock.now() + MAINTENANCE_MS);
  } catch (error) {
    throw failed(error);
  }
  writeOut(`Compacted with revision ${revision}\n`);
}

export async function defragAfterCheck(settings: ClientSettings): Promise<void> {
  for (const endpoint of settings.endpoints) {
    const connection = await connect(settings.config([endpoint]));
    writeOut(`Defragmenting ${goQuote(endpoint)}\n`);
    try {
      await connection.call(MaintenanceService.defragment, {}, clock.now() + MAINTENANCE_MS);
    } catch (error) {
      throw failed(error);
    } finally {
      connection.close();
    }
    writeOut(`Defragmented ${goQuote(endpoint)}\n`);
  }
}

/** Prints the report's errors. Returns true if there were any. */
export function printErrors(report: LoadReport): boolean {
  if (report.errors.size === 0) return false;
  writeOut("FAIL: too many errors\n");
  for (const [message, count] of report.errors) writeOut(`FAIL: ERROR(${message}) -> ${count}\n`);
  return true;
}
