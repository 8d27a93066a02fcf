/** The console's calls. Each picks its source from the backend, which also decides whether writes are allowed. */
import { rawBytes } from "../base/text/raw-text.ts";
import { GROUP_BY } from "../inspect/grouping.ts";
import { readKey, type ScanOptions } from "../inspect/source/scan.ts";
import type { Source } from "../inspect/source/source.ts";
import { spaceUsage } from "../inspect/space-usage.ts";
import { planUndelete, type UndeletePlan } from "../inspect/undelete/plan.ts";
import { type Backend, MEMBER_ACTIONS } from "./backend.ts";
import { listLeases, readAccess } from "./data/access.ts";
import { listDeleted, listDifferences, listFolder, searchKeys } from "./data/listings.ts";
import { readChange, readValue, readVersions, valueDiff } from "./data/values.ts";
import { countSelection, deleteSelection, previewOf, putKey, undelete, undeleteSelection } from "./data/writes.ts";
import type { CallContext, Routes } from "./http/http-server.ts";
import { streamActivity } from "./live/activity-feed.ts";
import { Refusal } from "./problem.ts";
import type { Moment, ParamsOf, Progress, Space } from "./protocol.ts";

type Read<P, R> = (source: Source, params: P, options: ScanOptions) => Promise<R>;

const PROGRESS_KEYS = 10_000;

export function routesOf(backend: Backend): Routes {
  /** Runs a read on the state that its parameters select. */
  const reading =
    <P extends object, R>(read: Read<P, R>) =>
    (params: P, { signal, emit }: CallContext<Progress>): Promise<R> => {
      const moment: Moment = params;
      const onProgress = (keysRead: number): void => {
        if (keysRead % PROGRESS_KEYS === 0) emit({ keysRead });
      };
      return backend.at(moment, (source) =>
        read(source, params, { signal, onProgress, revision: moment.revision || undefined }),
      );
    };
  const plan = reading<ParamsOf<"undeletePlan">, UndeletePlan>(async (source, params, options) => {
    const selection = undeleteSelection(params);
    return await planUndelete({ ...options, source, cluster: backend.cluster(), selection });
  });
  return {
    session: { run: () => backend.session() },
    overview: { run: () => backend.overview() },
    fullCheck: { run: () => backend.fullCheck() },
    count: { run: reading(countSelection) },
    folder: { needs: ["prefix"], run: reading(listFolder) },
    search: { needs: ["query"], run: reading(searchKeys) },
    deleted: { needs: ["query"], run: reading(listDeleted) },
    value: { needs: ["key"], run: reading(readValue) },
    versions: { needs: ["key"], run: reading(readVersions) },
    change: { needs: ["key", "revision"], run: reading(readChange) },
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
    activity: { needs: ["query"], run: ({ query }, context) => streamActivity(backend.cluster(), query, context) },
    backups: { run: () => backend.backups() },
    leases: { needs: ["query"], run: reading(listLeases) },
    access: { run: (_, context) => readAccess(backend.newest(), context) },
    undeletePlan: { run: async (params, context) => previewOf(await plan(params, context)) },
    undelete: {
      needs: ["revision", "count"],
      run: async (params, context) => await undelete(backend.writer(), await plan(params, context), params.count),
    },
    put: { needs: ["key", "value", "revision"], run: (params) => putKey(backend.writer(), params) },
    delete: { needs: ["revision"], run: (params) => deleteSelection(backend.writer(), params) },
    controlMember: {
      needs: ["id", "action"],
      run: ({ id, action }) => backend.controlMember(id, oneOf(MEMBER_ACTIONS, action)),
    },
  };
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

function oneOf<T extends string>(choices: readonly T[], text: string): T {
  const choice = choices.find((each) => each === text);
  if (choice === undefined)
    throw new Refusal("invalid", `${JSON.stringify(text)} is not one of: ${choices.join("; ")}`);
  return choice;
}
