/**
 * The options of `startEtcd()` and their validation. They are checked at run time, because plain JavaScript programs
 * pass them too, and a misspelled option must not be ignored silently.
 */

import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../../base/io/logger.ts";
import { type ServerConfig, TLS_VERSIONS } from "./config.ts";
import { DEFAULT_SERVER_CONFIG } from "./default-config.ts";
import { validateOwnSettings } from "./options/option-table.ts";

/** A subset of a member's settings. A nested group, such as `clientTls`, may be partial too. */
export type PartialServerConfig = {
  readonly [Name in keyof ServerConfig]?: NonNullable<ServerConfig[Name]> extends readonly unknown[]
    ? ServerConfig[Name]
    : Partial<ServerConfig[Name]>;
};

/** Where a member keeps its data, and how it is configured. */
export interface StartEtcdOptions {
  /** The data directory, which `close()` keeps. If absent, a temporary directory is used, which `close()` removes. */
  readonly dataDir?: string | undefined;
  /**
   * The client port on 127.0.0.1. If 0 or absent, a free port is chosen. Cannot be combined with
   * `config.listenClientUrls`.
   */
  readonly port?: number | undefined;
  readonly name?: string | undefined;
  readonly logger?: Logger | undefined;
  /** Any other server settings. */
  readonly config?: PartialServerConfig | undefined;
}

const OPTION_NAMES: readonly string[] = [
  "dataDir",
  "port",
  "name",
  "logger",
  "config",
] satisfies (keyof StartEtcdOptions)[];
/** An example value for every setting, against whose type the given value is checked. */
const SETTINGS: ServerConfig = { ...DEFAULT_SERVER_CONFIG, walSegmentBytes: 0 };
/** The allowed values of the settings that are enumerations. */
const ENUM_VALUES: Readonly<Record<string, readonly string[]>> = {
  "config.backendFreelistType": ["array", "map"],
  "config.initialClusterState": ["new", "existing"],
  "config.autoCompaction.mode": ["periodic", "revision"],
  "config.tlsMinVersion": TLS_VERSIONS,
  "config.tlsMaxVersion": TLS_VERSIONS,
};

/**
 * Validates the options and returns the given settings, with partial groups completed from the defaults. Throws a
 * TypeError that names the invalid option.
 */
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
  const refusal = validateOwnSettings({ ...SETTINGS, ...given }, ({ field }) => `config.${field}`);
  if (refusal !== undefined) throw new TypeError(refusal);
  return given;
}

function checkedGroup(path: string, group: object, defaults: object): object {
  const examples = new Map<string, unknown>(Object.entries(defaults));
  const checked: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(group)) {
    if (!examples.has(name)) throw new TypeError(`unknown option ${path}.${name}`);
    // A property whose value is undefined counts as not given.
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
  const allowed = ENUM_VALUES[path];
  if (allowed?.includes(value as string) === false)
    throw new TypeError(`${path} must be one of "${allowed.join('", "')}", not ${JSON.stringify(value)}`);
  if (type !== "object") return value;
  return { ...(example as object), ...checkedGroup(path, value as object, example as object) };
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}
