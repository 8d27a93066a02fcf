/** What the function of a software transaction sees. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallOptions } from "./call-options.ts";
import { abortedError } from "./errors.ts";
import type { KeyAccess } from "./key-access.ts";
import { runSoftwareTransaction, SoftwareTransaction } from "./software-transaction.ts";

test("reads that are made at the same time are one read of a key, and of one revision", async () => {
  let revision = 5;
  const asked: unknown[] = [];
  // Each answer finds the store one revision further.
  const range = async (_key: unknown, options: { readonly revision?: number }): Promise<unknown> => {
    asked.push(options.revision);
    const valueBytes = Uint8Array.of(revision);
    return { header: { revision: options.revision ?? revision++ }, kvs: [{ valueBytes }] };
  };
  const transaction = new SoftwareTransaction({ range } as unknown as KeyAccess, "serializable", {});
  const [a, again] = await Promise.all([transaction.getBytes("a"), transaction.getBytes("a"), transaction.get("b")]);
  assert.deepEqual(a, again);
  assert.deepEqual(asked, [undefined, 5]);
});

const DONE = Promise.resolve({ succeeded: true });

test("a read that failed holds up neither the other reads nor the commit, and may be made again", async () => {
  let isRefused = true;
  const range = async (key: unknown): Promise<unknown> => {
    if (isRefused) throw new Error("refused");
    return { header: { revision: 5 }, kvs: [{ valueBytes: key }] };
  };
  // Of all that a transaction is built with, the test needs only its end.
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => () => (name === "commit" ? DONE : self) });
  const transaction = new SoftwareTransaction({ range, txn } as unknown as KeyAccess, "serializableSnapshot", {});
  await assert.rejects(transaction.get("a"), /refused/);
  assert.equal(await transaction.commit(), true);
  isRefused = false;
  assert.equal((await transaction.getBytes("b"))?.length, 1);
  assert.equal((await transaction.getBytes("a"))?.length, 1);
});

test("the timeout holds for all attempts together", async () => {
  // Others are always faster.
  const commit = async ({ signal }: CallOptions): Promise<{ succeeded: boolean }> => {
    await new Promise((resolve) => setTimeout(resolve, 5));
    if (signal?.aborted === true) throw abortedError(signal);
    return { succeeded: false };
  };
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => (name === "commit" ? commit : () => self) });
  const run = runSoftwareTransaction({ txn } as unknown as KeyAccess, () => undefined, { timeoutMs: 50 });
  await assert.rejects(run, { kind: "CallTimeout" });
});

test("each call may take the whole timeout, though it be longer than the client's own", async () => {
  const seen: (number | undefined)[] = [];
  const commit = async ({ timeoutMs }: CallOptions): Promise<{ succeeded: boolean }> => {
    seen.push(timeoutMs);
    return { succeeded: true };
  };
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => (name === "commit" ? commit : () => self) });
  await runSoftwareTransaction({ txn } as unknown as KeyAccess, () => undefined, { timeoutMs: 60_000 });
  assert.deepEqual(seen, [60_000]);
});

test("an abort of the function's own is no timeout", async () => {
  const run = (): never => {
    throw abortedError(AbortSignal.abort());
  };
  await assert.rejects(runSoftwareTransaction({} as KeyAccess, run, { timeoutMs: 60_000 }), { kind: "Aborted" });
});
