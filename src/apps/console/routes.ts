/**
 * The handlers of the console's API calls. Each gets its data source from the backend, which also decides whether
 * writes are allowed.
 */

import { rawBytes } from "../../base/text/raw-text.ts";
import { parseSince } from "../../recovery/backup/moment.ts";
import { GROUP_BY } from "../inspect/grouping.ts";
import { readKey, type ScanOptions } from "../inspect/source/scan.ts";
import type { Source } from "../inspect/source/source.ts";
import { spaceUsage } from "../inspect/space-usage.ts";
import { exportKeys } from "../inspect/transfer/export.ts";
import { type Backend, MEMBER_ACTIONS } from "./backend.ts";
import { listLeases, readAccess } from "./data/access.ts";
import { changeAccess, grantLease, leaseId, revokeLease } from "./data/access-writes.ts";
import { listDeleted } from "./data/deleted.ts";
import { listDifferences, listFolder, searchKeys } from "./data/listings.ts";
import { listPastChanges } from "./data/past-changes.ts";
import { Plans } from "./data/plans.ts";
import { readChange, readValue, readVersions, valueDiff } from "./data/values.ts";
import { countSelection, deleteSelection, putKey } from "./data/writes.ts";
import type { CallContext, Routes } from "./http/http-server.ts";
import { oneOf } from "./http/params.ts";
import { nameText } from "./key-names.ts";
import { ActivityFeed } from "./live/activity-feed.ts";
import { Refusal } from "./problem.ts";
import type { Moment, ParamsOf, Progress, Space } from "./protocol.ts";

type Read<P, R> = (source: Source, params: P, options: ScanOptions) => Promise<R>;

const PROGRESS_KEYS = 10_000;

export function routesOf(backend: Backend): Routes {
  /** Wraps a read so that it runs on the source and revision that the call's parameters select. */
  const reading =
    <P extends object, R>(read: Read<P, R>) =>
    (params: P, context: CallContext<Progress>): Promise<R> =>
      backend.at(params, (source) => read(source, params, scanOptions(params, context)));
  const plans = new Plans(backend);
  const activity = new ActivityFeed();
  return {
    session: { run: () => backend.session() },
    overview: { run: () => backend.overview() },
    fullCheck: { run: () => backend.fullCheck() },
    clients: { run: () => backend.clients() },
    count: { run: reading(countSelection) },
    folder: { needs: ["prefix"], run: reading(listFolder) },
    search: { needs: ["query"], run: reading(searchKeys) },
    deleted: {
      needs: ["query"],
      run: (params, context) =>
        params.depth
          ? backend.backed(params, (source) => listDeleted(source, params, scanOptions(params, context)))
          : reading(listDeleted)(params, context),
    },
    value: { needs: ["key"], run: reading(readValue) },
    versions: { needs: ["key"], run: reading(readVersions) },
    versionTimes: { needs: ["revisions"], run: ({ revisions }) => backend.timesOf(revisionsOf(revisions)) },
    change: {
      needs: ["key", "revision"],
      run: (params, context) =>
        params.depth
          ? backend.lasting((source) => readChange(source, params, scanOptions(params, context)))
          : reading(readChange)(params, context),
    },
    compare: {
      needs: ["prefix"],
      run: reading((source, { prefix }, options) =>
        listDifferences(
          { before: { source, revision: options.revision }, after: { source: backend.newest() } },
          prefix,
          options,
        ),
      ),
    },
    compareKey: {
      needs: ["key"],
      run: reading(async (source, params, options) => {
        const key = rawBytes(params.key);
        const before = await readKey(source, key, options);
        return valueDiff({ before, after: await readKey(backend.newest(), key, { signal: options.signal }) }, params);
      }),
    },
    space: {
      needs: ["prefix", "by"],
      run: reading(async (source, params, options) => {
        const space = await readSpace(source, params, options);
        const isWhole = source.kind === "cluster" && params.prefix === "" && !space.isPartial;
        return { ...space, file: isWhole ? await backend.fileSpace(space.total.bytes) : undefined };
      }),
    },
    activity: { needs: ["query"], run: ({ query }, context) => activity.stream(backend.cluster(), query, context) },
    pastChanges: {
      needs: ["query", "since"],
      run: ({ query, since }, context) => {
        const sinceMs = parseSince(since, Date.now());
        return backend.lasting((source) => listPastChanges(source, { query, sinceMs }, scanOptions({}, context)));
      },
    },
    backups: { run: () => backend.backups() },
    backupRevision: { needs: ["timeMs", "history"], run: (moment) => backend.backupRevision(moment) },
    leases: { needs: ["query"], run: reading(listLeases) },
    access: { run: (_, context) => readAccess(backend.newest(), context) },
    undeletePlan: { run: (params, context) => plans.undelete(params, scanOptions(params, context)) },
    put: { needs: ["key", "value", "revision"], run: (params) => putKey(backend.writer(), params) },
    delete: { needs: ["revision"], run: (params) => deleteSelection(backend.writer(), params) },
    export: {
      needs: ["prefix", "format"],
      run: (params, { signal, send }) =>
        backend.at(params, async (source) => {
          const { chunks, count, revision, isPartial } = await exportKeys(source, {
            prefix: rawBytes(params.prefix),
            format: oneOf(["json", "yaml"], params.format),
            revision: params.revision || undefined,
            signal,
          });
          for await (const text of chunks) await send({ text });
          if (count() === 0) {
            const keys = isPartial ? "no key that this user may read" : "no key";
            throw new Refusal("invalid", `${keys} starts with "${nameText(params.prefix)}" at revision ${revision}`);
          }
          return { revision, isPartial };
        }),
    },
    upload: { takesFile: true, run: (_, { file }) => plans.upload(file) },
    importPlan: { needs: ["id"], run: (params, context) => plans.import(params, scanOptions({}, context)) },
    revertPlan: { run: (params, context) => plans.revert(params, scanOptions(params, context)) },
    copyPlan: { needs: ["to", "action"], run: (params, context) => plans.copy(params, context) },
    planDiff: { needs: ["id", "key"], run: (params) => plans.diff(params) },
    applyPlan: { needs: ["id"], run: ({ id }) => plans.apply(backend.writer(), id) },
    changeAccess: { needs: ["action"], run: (params) => changeAccess(backend.writer(), params, backend.ownUser()) },
    grantLease: { needs: ["ttlSeconds"], run: ({ ttlSeconds }) => grantLease(backend.writer(), ttlSeconds) },
    renewLease: { needs: ["id"], run: ({ id }) => backend.writer().leases.keepAliveOnce(leaseId(id)) },
    revokeLease: { needs: ["id", "count"], run: (params) => revokeLease(backend.writer(), params) },
    controlMember: {
      needs: ["id", "action"],
      run: ({ id, action }) => backend.controlMember(id, oneOf(MEMBER_ACTIONS, action)),
    },
  };
}

function scanOptions({ revision }: Moment, { signal, emit }: CallContext<Progress>): ScanOptions {
  const onProgress = (keysRead: number): void => {
    if (keysRead % PROGRESS_KEYS === 0) emit({ keysRead });
  };
  return { signal, onProgress, revision: revision || undefined };
}

function revisionsOf(text: string): number[] {
  if (!/^\d{1,15}(,\d{1,15}){0,999}$/.test(text)) throw new Refusal("invalid", "revisions must be a list of numbers");
  return text.split(",").map(Number);
}

function readSpace(source: Source, { prefix, by }: ParamsOf<"space">, options: ScanOptions): Promise<Space> {
  return spaceUsage(source, {
    ...options,
    prefix: rawBytes(prefix),
    by: oneOf(GROUP_BY, by),
    groupsMax: 200,
    largestKeysMax: 50,
  });
}
