/**
 * One writer and one watcher that run while members are replaced. The writer is the only source of revisions. Each of
 * its writes is conditional on the one before, so it can repeat a write whose response was lost, and it notices a lost
 * write at once.
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { compare, type ErrorKind, EtcdClient, EtcdError, GrpcCode, op } from "../../src/client/index.ts";
import { until } from "../support/until.ts";
import { type Change, describe, describeDeletion, ExpectedData } from "./expected-data.ts";
import { LIMIT_MS, ROOT } from "./release-cluster.ts";

const PREFIX = "load/";
const COUNTER = `${PREFIX}counter`;
const WRITER = { username: "writer", password: "writer's password" };
const LEASE_TTL_SECONDS = 3600;
const ATTEMPT_MS = 10_000;
const PAUSE_MS = 10;
const TRANSIENT: readonly ErrorKind[] = ["CallTimeout", "ConnectionLost", "NotConnected", "ProposalDropped"];

export class Workload {
  readonly expected: ExpectedData = new ExpectedData();
  /** How many requests had to be repeated. */
  retries = 0;
  readonly #root: EtcdClient;
  readonly #writer: EtcdClient;
  readonly #events: string[] = [];
  #watchedRevision = 0;
  #writes = 0;
  #lease = 0n;
  #largeValuesLeft = 0;
  #isRotationDue = true;
  #loop: Promise<void> | undefined;
  #isRunning = false;
  #failure: unknown;

  constructor(endpoints: readonly string[]) {
    this.#root = new EtcdClient({ endpoints, auth: ROOT, timeoutMs: ATTEMPT_MS });
    this.#writer = new EtcdClient({ endpoints, auth: WRITER, timeoutMs: ATTEMPT_MS });
  }

  /** Enables authentication on a new cluster, and starts the watcher and the writer. */
  async start(): Promise<void> {
    const { auth } = this.#root;
    for (const { username, password } of [ROOT, WRITER]) await this.#addUser(username, password);
    await this.#retry(() => auth.addRole("load"), "RoleAlreadyExist");
    await this.#retry(() => auth.grantPermission("load", "readwrite", { prefix: PREFIX }));
    await this.#retry(() => auth.grantRole(WRITER.username, "load"));
    await this.#retry(() => auth.grantRole(ROOT.username, "root"));
    await this.#retry(() => auth.enable());
    const watcher = this.#writer.watch({ prefix: PREFIX }, { startRevision: 1 });
    watcher.on("error", (error) => this.#fail(error));
    watcher.on("event", ({ type, kv }) => {
      this.#events.push(type === "put" ? describe(kv) : describeDeletion(kv));
      this.#watchedRevision = kv.modRevision;
    });
    this.resume();
    await this.progress();
  }

  resume(): void {
    this.#isRunning = true;
    this.#loop = this.#run().catch((error: unknown) => this.#fail(error));
  }

  /** Stops the writer, and checks that the watcher has reported every change once and in order. */
  async pause(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
    await this.#watched();
    assert.deepEqual(this.#events, this.expected.events());
  }

  /** Waits for some more acknowledged writes. */
  async progress(): Promise<void> {
    const target = this.#writes + 30;
    await this.#until(() => this.#writes >= target, "the writer makes progress");
  }

  /**
   * Adds a user and a lease, revokes the lease before the previous one, and compacts. Resolves to a revision after
   * that, which has plain writes on both sides.
   */
  async rotate(): Promise<number> {
    this.#isRotationDue = true;
    await this.#until(() => !this.#isRotationDue, "users and leases change");
    await this.progress();
    return this.expected.revision - 1;
  }

  async grow(mebibytes: number): Promise<void> {
    this.#largeValuesLeft = mebibytes;
    await this.#until(() => this.#largeValuesLeft === 0, "the large values are written");
    await this.progress();
  }

  async close(): Promise<void> {
    this.#isRunning = false;
    await Promise.all([this.#root.close(), this.#writer.close()]);
    await this.#loop;
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      if (this.#isRotationDue) await this.#rotate();
      await this.#write();
      await delay(PAUSE_MS);
    }
  }

  async #write(): Promise<void> {
    const number = this.#writes + 1;
    const changes: Change[] = [
      { key: COUNTER, value: String(number) },
      { key: `${PREFIX}${number}`, value: `value ${number}`, lease: number % 4 === 0 ? this.#lease : 0n },
    ];
    if (number % 3 === 0) changes.push({ key: `${PREFIX}${number - 10}` });
    if (this.#largeValuesLeft > 0) {
      changes.push({ key: `${PREFIX}large/${number}`, value: String(number).padEnd(1 << 20) });
      this.#largeValuesLeft--;
    }
    const transaction = this.#writer
      .txn()
      .if(compare.version(COUNTER, "=", number - 1))
      .then(
        ...changes.map(({ key, value, lease }) =>
          value === undefined ? op.delete(key) : op.put(key, value, { lease }),
        ),
      )
      .else(op.get(COUNTER));
    const retriesBefore = this.retries;
    const result = (await this.#retry(() => transaction.commit()))!;
    if (!result.succeeded) {
      assert.equal(result.results[0]?.version, number, `write ${number} finds another count of writes`);
      assert.ok(this.retries > retriesBefore, `write ${number} was applied twice`);
    }
    this.expected.append(changes);
    assert.equal(result.header.revision, this.expected.revision, `the revision of write ${number}`);
    this.#writes = number;
  }

  async #rotate(): Promise<void> {
    const id = ++this.#lease;
    await this.#addUser(`user-${id}`, "password");
    await this.#retry(() => this.#writer.lease(LEASE_TTL_SECONDS, { id }), "LeaseExist");
    this.expected.leases.add(id);
    const old = id - 2n;
    if (this.expected.leases.delete(old)) {
      await this.#retry(() => this.#writer.leases.revoke(old), "LeaseNotFound");
      this.expected.append(this.expected.keysOf(old).map((key) => ({ key })));
      await this.#watched();
      await this.#retry(() => this.#root.compact(this.expected.revision - 1, { physical: true }), "Compacted");
    }
    this.#isRotationDue = false;
  }

  async #addUser(name: string, password: string): Promise<void> {
    await this.#retry(() => this.#root.auth.addUser(name, password), "UserAlreadyExist");
    this.expected.users.add(name);
  }

  /** Repeats a request while members are unavailable. On a repetition, `doneKind` means that it has taken effect. */
  async #retry<T>(request: () => Promise<T>, doneKind?: ErrorKind): Promise<T | undefined> {
    const endMs = performance.now() + LIMIT_MS;
    for (let isRepeated = false; ; isRepeated = true) {
      try {
        return await request();
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        if (isRepeated && error.kind === doneKind) return undefined;
        const isTransient = error.code === GrpcCode.Unavailable || TRANSIENT.includes(error.kind);
        if (!isTransient || performance.now() > endMs) throw error;
        this.retries++;
        await delay(PAUSE_MS);
      }
    }
  }

  #watched(): Promise<void> {
    return this.#until(() => this.#watchedRevision >= this.expected.revision, "the watcher catches up");
  }

  async #until(holds: () => boolean, what: string): Promise<void> {
    await until(() => this.#failure !== undefined || holds(), what, LIMIT_MS);
    if (this.#failure !== undefined) throw this.#failure;
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }
}
