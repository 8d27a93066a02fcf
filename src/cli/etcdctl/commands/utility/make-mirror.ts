/**
 * `etcdctl make-mirror`: copies a prefix to another cluster, then follows its changes, one transaction for each
 * revision.
 * Source of behaviour: etcdctl/ctlv3/command/make_mirror_command.go, client/v3/mirror.
 */

import { compareBytes, concatBytes, keyAfter } from "../../../../base/bytes.ts";
import { etcdError } from "../../../../base/errors/etcd-error.ts";
import { type Event, EventType, type KeyValue } from "../../../../base/proto/generated/kv.ts";
import { KVService, type RangeRequest, type RequestOp } from "../../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../../base/proto/message-codec.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { bareEndpoint } from "../../../../base/text/url-list.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { BackgroundOutput } from "../../../print/background-output.ts";
import type { WatchResult } from "../../../print/results.ts";
import { prefixRange } from "../../arguments/operations.ts";
import { isKind } from "../../connection/client-error.ts";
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
const DEST_ONLY_POLICIES = ["refuse", "delete", "keep"] as const;
const KEYS_SHOWN = 3;

export async function runMakeMirror(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  // The program without etcd-ts's flags also runs this command.
  const policy = flags.lookup("dest-only-keys")?.value ?? "refuse";
  const destOnlyKeys = DEST_ONLY_POLICIES.find((each) => each === policy);
  if (destOnlyKeys === undefined) throw badArgs(`--dest-only-keys must be one of: ${DEST_ONLY_POLICIES.join(" | ")}`);
  if (destOnlyKeys === "delete" && flags.number("rev") > 1)
    throw badArgs("--dest-only-keys=delete belongs to the first copy, which --rev skips");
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
  const to = await connect({ ...config, endpoints: [bareEndpoint(args[0]!)], tls, ...auth });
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
    destOnlyKeys,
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
  /** What the first copy does about keys under `destPrefix` that the source lacks. */
  readonly destOnlyKeys: (typeof DEST_ONLY_POLICIES)[number];
}

/** Yields the keys of a range in ascending order, reading page by page. */
async function* scan(connection: Connection, range: Init<RangeRequest>): AsyncGenerator<KeyValue, undefined> {
  for (let { key } = range; ;) {
    const page = await connection.call(KVService.range, { ...range, key, limit: PAGE_KEYS }, undefined);
    yield* page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    key = keyAfter(last.key);
  }
}

class Mirror {
  readonly #from: Connection;
  readonly #to: Connection;
  readonly #options: MirrorOptions;
  /** The number of keys mirrored so far. */
  total = 0;

  constructor(from: Connection, to: Connection, options: MirrorOptions) {
    this.#from = from;
    this.#to = to;
    this.#options = options;
  }

  /** Mirrors until an error occurs or the watch is canceled. Resolves to the watch's cancel reason. */
  async run(): Promise<string | undefined> {
    const { prefix, startRevision } = this.#options;
    const { header } = await this.#from.call(
      KVService.range,
      { key: rawBytes(prefix === "" ? ANY_KEY : prefix) },
      undefined,
    );
    const revision = header?.revision ?? 0;
    // DIVERGES: etcdctl waits for that revision, and skips all changes until then (ADR 0071).
    if (startRevision > revision)
      throw new CommandExit(
        ExitCode.Error,
        `--rev ${startRevision + 1} is in the future: the source is at revision ${revision}`,
        "if the source was rebuilt or restored, start the mirror without --rev.",
      );
    if (startRevision === 0) await this.#copyAll(revision);
    return await this.#follow((startRevision || revision) + 1);
  }

  /** Copies all keys at one revision, page by page. */
  async #copyAll(revision: number): Promise<void> {
    const { prefix } = this.#options;
    if (this.#options.destOnlyKeys !== "keep") await this.#settleDestOnlyKeys(revision);
    for await (const kv of scan(this.#from, { ...prefixRange(prefix), revision })) {
      await this.#to.call(KVService.put, { key: this.#destKey(kv.key), value: kv.value }, undefined);
      this.total++;
    }
  }

  /**
   * Deletes the keys that only the destination has, or refuses them. They may have been deleted at the source while no
   * mirror ran, or belong to another writer, and only the user knows which.
   * DIVERGES: etcdctl keeps them, so a restarted mirror differs from its source for ever (ADR 0071).
   */
  async #settleDestOnlyKeys(revision: number): Promise<void> {
    const shown: string[] = [];
    let count = 0;
    for await (const key of this.#destOnlyKeys(revision)) {
      if (this.#options.destOnlyKeys === "delete") await this.#to.call(KVService.deleteRange, { key }, undefined);
      else if (count++ < KEYS_SHOWN) shown.push(terminalText(key));
    }
    if (count === 0) return;
    throw new CommandExit(
      ExitCode.Error,
      `${count} key(s) are only in the destination, such as ${shown.join(", ")}; nothing was copied`,
      "if all were deleted at the source while no mirror ran, add --dest-only-keys=delete. " +
        "If the destination has keys of its own, add --dest-only-keys=keep.",
    );
  }

  async *#destOnlyKeys(revision: number): AsyncGenerator<Uint8Array> {
    const source = scan(this.#from, { ...prefixRange(this.#options.prefix), revision, keysOnly: true });
    const nextKey = async (): Promise<Uint8Array | undefined> => {
      const { value } = await source.next();
      return value && this.#destKey(value.key);
    };
    let mirrored = await nextKey();
    try {
      for await (const kv of scan(this.#to, { ...prefixRange(this.#options.destPrefix), keysOnly: true })) {
        const { key } = kv;
        while (mirrored !== undefined && compareBytes(mirrored, key) < 0) mirrored = await nextKey();
        const isMirrored = mirrored !== undefined && compareBytes(mirrored, key) === 0;
        if (!isMirrored && !(await this.#isSourceKey(kv, revision))) yield key;
      }
    } catch (error) {
      if (!isKind(error, "PermissionDenied")) throw error;
      const hint = "the destination's user may not read the whole prefix. --dest-only-keys=keep only writes.";
      throw new CommandExit(ExitCode.Error, (error as Error).message, hint);
    }
  }

  /**
   * True if a key of the destination is one of the source's own, as in a mirror within one cluster. Cluster IDs cannot
   * tell, because clusters with default settings share theirs.
   */
  async #isSourceKey({ key, createRevision }: KeyValue, revision: number): Promise<boolean> {
    // With equal prefixes, the scan at `revision` has matched every key of the source that existed by then.
    if (this.#options.prefix === this.#options.destPrefix && createRevision <= revision) return false;
    const prefix = rawBytes(this.#options.prefix);
    if (compareBytes(key.subarray(0, prefix.length), prefix) !== 0) return false;
    const { kvs } = await this.#from.call(KVService.range, { key, keysOnly: true }, undefined);
    return kvs[0]?.createRevision === createRevision;
  }

  async #follow(startRevision: number): Promise<string | undefined> {
    const stream = new WatchStream(this.#from);
    const { promise, resolve, reject } = Promise.withResolvers<string | undefined>();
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
