/**
 * `etcdctl make-mirror`: copies a prefix to another cluster, then follows its changes, one transaction for each
 * revision.
 * Source of behaviour: etcdctl/ctlv3/command/make_mirror_command.go, client/v3/mirror.
 */

import { concatBytes } from "../../../../base/bytes.ts";
import { deferred } from "../../../../base/deferred.ts";
import { etcdError } from "../../../../base/errors/etcd-error.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { type Event, EventType } from "../../../../proto/generated/kv.ts";
import { KVService, type RequestOp } from "../../../../proto/generated/rpc.ts";
import type { Init } from "../../../../proto/message-codec.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { BackgroundOutput } from "../../../print/background-output.ts";
import type { WatchResult } from "../../../print/results.ts";
import { prefixRange } from "../../arguments/operations.ts";
import type { Connection } from "../../connection/connection.ts";
import { badArgs, clientSettings, clock, connect, failed, userAndPassword, usesTls } from "../../connection/session.ts";
import { WatchStream } from "../../connection/watch-stream.ts";

/**
 * An arbitrary key, read only to get the current revision. With --prefix the prefix is read instead, because the user
 * may have no permission outside it.
 */
const ANY_KEY = "foo";
const PAGE_KEYS = 1000;
const REPORT_MS = 30_000;
/** The number of watch responses that may queue for the destination before the watch is paused. */
const QUEUED_RESPONSES_MAX = 4;

export async function runMakeMirror(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length !== 1) throw badArgs("make-mirror takes one destination argument");
  const secure = {
    cert: flags.text("dest-cert"),
    key: flags.text("dest-key"),
    cacert: flags.text("dest-cacert"),
    serverName: "",
    insecureTransport: flags.bool("dest-insecure-transport"),
    insecureSkipVerify: false,
  };
  const auth = await userAndPassword(flags.text("dest-user"), flags.text("dest-password"), "Destination Password: ");
  const settings = await clientSettings(invocation);
  const config = settings.config();
  const tls = usesTls(secure) ? (await import("../../connection/tls-files.ts")).tlsFromFlags(secure) : undefined;
  const to = await connect({ ...config, endpoints: [args[0]!], tls, ...auth });
  const from = await connect(config);
  const noDestPrefix = flags.bool("no-dest-prefix");
  if (noDestPrefix && flags.text("dest-prefix") !== "")
    throw badArgs("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  const prefix = flags.text("prefix");
  const mirror = new Mirror(from, to, {
    prefix,
    // DIVERGES: with --rev, etcdctl strips the prefix without being asked to, so a resumed mirror overwrites and
    // deletes unrelated keys.
    destPrefix: noDestPrefix ? "" : flags.text("dest-prefix") || prefix,
    startRevision: Math.max(0, flags.number("rev") - 1),
    txnOpsMax: flags.number("max-txn-ops"),
  });
  const output = new BackgroundOutput();
  const report = clock.setRepeating(REPORT_MS, () => {
    if (!output.isFull) output.write(`${mirror.total}\n`);
  });
  let reason: string | undefined;
  try {
    reason = await mirror.run();
  } catch (error) {
    throw failed(error);
  } finally {
    report.cancel();
    from.close();
    to.close();
  }
  // DIVERGES: etcdctl prints "<nil>" whatever the reason.
  throw new CommandExit(ExitCode.Error, reason ?? "<nil>");
}

interface MirrorOptions {
  readonly prefix: string;
  /** Replaces `prefix` in the keys written to the destination. */
  readonly destPrefix: string;
  /** Changes after this revision are mirrored. 0 means that all current keys are copied first. */
  readonly startRevision: number;
  readonly txnOpsMax: number;
}

class Mirror {
  readonly #from: Connection;
  readonly #to: Connection;
  readonly #options: MirrorOptions;
  /** The number of keys mirrored so far. */
  total: number;

  constructor(from: Connection, to: Connection, options: MirrorOptions) {
    this.#from = from;
    this.#to = to;
    this.#options = options;
    this.total = 0;
  }

  /** Mirrors until an error occurs or the watch is canceled. Resolves to the watch's cancel reason. */
  async run(): Promise<string | undefined> {
    let revision = this.#options.startRevision;
    if (revision === 0) revision = await this.#copyAll();
    return await this.#follow(revision + 1);
  }

  /** Copies all keys at one revision, page by page, and returns that revision. */
  async #copyAll(): Promise<number> {
    const { prefix } = this.#options;
    const { header } = await this.#from.call(
      KVService.range,
      { key: rawBytes(prefix === "" ? ANY_KEY : prefix) },
      undefined,
    );
    const revision = header?.revision ?? 0;
    let { key } = prefixRange(prefix);
    const { rangeEnd } = prefixRange(prefix);
    for (;;) {
      const page = await this.#from.call(KVService.range, { key, rangeEnd, revision, limit: PAGE_KEYS }, undefined);
      for (const kv of page.kvs) {
        await this.#to.call(KVService.put, { key: this.#destKey(kv.key), value: kv.value }, undefined);
        this.total++;
      }
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return revision;
      key = concatBytes([last.key, new Uint8Array(1)]);
    }
  }

  async #follow(startRevision: number): Promise<string | undefined> {
    const stream = new WatchStream(this.#from);
    const { promise, resolve, reject } = deferred<string | undefined>();
    let applied: Promise<void> = Promise.resolve();
    let waiting = 0;
    const apply = async (result: WatchResult): Promise<void> => {
      await this.#apply(result);
      if (--waiting === 0) stream.resume();
    };
    stream.watch(
      { ...prefixRange(this.#options.prefix), startRevision },
      {
        onResult: (result) => {
          // Apply back-pressure. DIVERGES: etcdctl keeps reading, and runs out of memory if the destination is
          // unavailable for long.
          if (++waiting === QUEUED_RESPONSES_MAX) stream.pause();
          applied = applied.then(() => apply(result));
          applied.catch(reject);
        },
        onEnd: (reason) => void applied.then(() => resolve(reason), reject),
      },
    );
    try {
      return await promise;
    } finally {
      stream.close();
    }
  }

  async #apply(result: WatchResult): Promise<void> {
    if (result.compactRevision !== 0) throw new CommandExit(ExitCode.Error, etcdError("Compacted").message);
    let batch: Event[] = [];
    let revision = 0;
    for (const event of result.events) {
      const next = event.kv?.modRevision ?? 0;
      if ((revision !== 0 && next > revision) || batch.length === this.#options.txnOpsMax) {
        await this.#commit(batch);
        batch = [];
      }
      revision = next;
      batch.push(event);
    }
    if (batch.length > 0) await this.#commit(batch);
  }

  async #commit(events: readonly Event[]): Promise<void> {
    const success = events.map((event): Init<RequestOp> => {
      const key = this.#destKey(event.kv?.key ?? new Uint8Array(0));
      return event.type === EventType.DELETE
        ? { requestDeleteRange: { key } }
        : { requestPut: { key, value: event.kv?.value } };
    });
    await this.#to.call(KVService.txn, { success }, undefined);
    this.total += events.length;
  }

  #destKey(key: Uint8Array): Uint8Array {
    const { prefix, destPrefix } = this.#options;
    return concatBytes([rawBytes(destPrefix), key.subarray(rawBytes(prefix).length)]);
  }
}
