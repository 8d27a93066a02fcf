/**
 * The options of `startEtcd()`, and their check: programs without types pass them too, and a misspelt one must not go
 * unnoticed.
 */

import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../io/logger.ts";
import { type ServerConfig, TLS_VERSIONS } from "./config.ts";
import { DEFAULT_SERVER_CONFIG } from "./default-config.ts";
import { ownRefusal, ownSettings } from "./options/option-table.ts";

/** Some of a member's settings. Of a group, such as `clientTls`, also a part may be given. */
export type PartialServerConfig = {
  readonly [Name in keyof ServerConfig]?: NonNullable<ServerConfig[Name]> extends readonly unknown[]
    ? ServerConfig[Name]
    : Partial<ServerConfig[Name]>;
};

/** Where a member keeps its data, and how it is configured. */
export interface StartEtcdOptions {
  /** Kept by close. Absent: a temporary folder that close removes. */
  readonly dataDir?: string | undefined;
  /** Client port on 127.0.0.1; 0 or absent: any. Not together with `config.listenClientUrls`. */
  readonly port?: number | undefined;
  readonly name?: string | undefined;
  readonly logger?: Logger | undefined;
  /** Anything else that the server can be configured with. */
  readonly config?: PartialServerConfig | undefined;
}

const OPTION_NAMES: readonly string[] = [
  "dataDir",
  "port",
  "name",
  "logger",
  "config",
] satisfies (keyof StartEtcdOptions)[];
/** Each setting with a value of its type. */
const SETTINGS: ServerConfig = { ...DEFAULT_SERVER_CONFIG, walSegmentBytes: 0, autoBootstrap: false };
/** Of the settings that take one of a few words. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  "config.backendFreelistType": ["array", "map"],
  "config.initialClusterState": ["new", "existing"],
  "config.autoCompaction.mode": ["periodic", "revision"],
  "config.tlsMinVersion": TLS_VERSIONS,
  "config.tlsMaxVersion": TLS_VERSIONS,
};

/** The settings that were given, their groups completed. Throws a TypeError that names what is wrong. */
export function givenSettings(options: StartEtcdOptions): Partial<ServerConfig> {
  const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
  if (unknown !== undefined) throw new TypeError(`unknown option ${unknown}`);
  const given: Partial<ServerConfig> = checkedGroup("config", options.config ?? {}, SETTINGS);
  if ((options.dataDir ?? given.dataDir) === "")
    throw new TypeError("dataDir is empty: name a directory, or leave it out for a temporary one");
  if ((options.port ?? 0) !== 0 && given.listenClientUrls !== undefined)
    throw new TypeError("port and config.listenClientUrls both say where to listen: give one of them");
  if (!isDeepStrictEqual(given.logging ?? SETTINGS.logging, SETTINGS.logging))
    throw new TypeError("config.logging is for the program etcd: here the option logger gets the log");
  const refusal = ownRefusal({ ...SETTINGS, ...given, ...ownSettings(given) }, ({ field }) => `config.${field}`);
  if (refusal !== undefined) throw new TypeError(refusal);
  return given;
}

function checkedGroup(path: string, group: object, defaults: object): object {
  const examples = new Map<string, unknown>(Object.entries(defaults));
  const checked: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(group)) {
    if (!examples.has(name)) throw new TypeError(`unknown option ${path}.${name}`);
    // What is there but undefined (an option passed on) is not given.
    if (value !== undefined) checked[name] = checkedSetting(`${path}.${name}`, value, examples.get(name));
  }
  return checked;
}

function checkedSetting(path: string, value: unknown, example: unknown): unknown {
  if (example === undefined) return value;
  const type = typeOf(example);
  if (typeOf(value) !== type) throw new TypeError(`${path} must be of type ${type}, not ${typeOf(value)}`);
  if (path.endsWith("Urls") && !(value as unknown[]).every((url) => Object.hasOwn(url ?? {}, "scheme")))
    throw new TypeError(`${path} takes URLs as hostUrl("http", "127.0.0.1:2379") makes them`);
  const words = WORDS[path];
  if (words?.includes(value as string) === false)
    throw new TypeError(`${path} must be one of "${words.join('", "')}", not ${JSON.stringify(value)}`);
  if (type !== "object") return value;
  return { ...(example as object), ...checkedGroup(path, value as object, example as object) };
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}
