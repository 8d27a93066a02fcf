/** The table of all server options, with the defaults and checks that follow from it. */

import { assert } from "../../../../base/assert.ts";
import { nsToMs } from "../../../../base/go/go-duration.ts";
import { parseLongDuration, parseSize } from "../../../../base/text/quantities.ts";
import { CLUSTERING_OPTIONS } from "./etcd/clustering.ts";
import { FEATURE_OPTIONS, UNSAFE_OPTIONS } from "./etcd/feature.ts";
import type { EtcdOptions } from "./etcd/fields.ts";
import { MEMBER_OPTIONS } from "./etcd/member.ts";
import { LOGGING_OPTIONS, MONITORING_OPTIONS, TRACING_OPTIONS } from "./etcd/monitoring.ts";
import { AUTH_OPTIONS, SECURITY_OPTIONS } from "./etcd/security.ts";
import type { Option, Options } from "./option.ts";
import { OWN_GROUPS, type OwnSettings } from "./own-options.ts";

export interface TableOption extends Option {
  /** The dotted path of the option's field in `ServerConfig`. */
  readonly field: string;
  /** The heading under which `--help` lists the option. */
  readonly group: string;
  /** True if only etcd-ts has the option, and etcd does not. */
  readonly isOwn: boolean;
}

const ETCD_GROUPS: Readonly<Record<string, EtcdOptions>> = {
  Member: MEMBER_OPTIONS,
  Clustering: CLUSTERING_OPTIONS,
  Security: SECURITY_OPTIONS,
  Auth: AUTH_OPTIONS,
  "Profiling and Monitoring": MONITORING_OPTIONS,
  Logging: LOGGING_OPTIONS,
  "Distributed tracing": TRACING_OPTIONS,
  Features: FEATURE_OPTIONS,
  "Unsafe feature": UNSAFE_OPTIONS,
};

function rowsOf(groups: Readonly<Record<string, Options | EtcdOptions>>, isOwn: boolean): TableOption[] {
  return Object.entries(groups).flatMap(([title, options]) => {
    const group = isOwn ? `${title} (etcd-ts only)` : title;
    return Object.entries(options as Options).map(([field, option]) => ({ field, group, isOwn, ...option }));
  });
}

const OWN_OPTIONS = rowsOf(OWN_GROUPS, true);

/** All options, in the order of `--help`. */
export const OPTIONS: readonly TableOption[] = [...rowsOf(ETCD_GROUPS, false), ...OWN_OPTIONS];

/** Builds nested settings, with each option's value at its field. */
export function settingsFrom(options: readonly TableOption[], read: (option: TableOption) => unknown): object {
  const settings: Record<string, unknown> = {};
  for (const option of options) {
    const path = option.field.split(".");
    const last = path.pop()!;
    let section = settings;
    for (const name of path) {
      section[name] ??= {};
      section = section[name] as Record<string, unknown>;
    }
    section[last] = read(option);
  }
  return settings;
}

/** The value of an option's field; undefined if the settings lack it. */
export function settingOf(settings: object, { field }: TableOption): unknown {
  return field.split(".").reduce<unknown>((section, name) => Reflect.get(section ?? {}, name), settings);
}

const LIST_KINDS: readonly string[] = ["strings", "unique-strings", "enums", "urls", "origins"];

/** The value that `startEtcd()` uses when the option is not given. */
export function embeddedDefault(option: Option): unknown {
  const { kind } = option;
  const text = option.embeddedDefault ?? option.default;
  if (kind === "bool") return text === "true";
  if (LIST_KINDS.includes(kind)) return text === "" ? [] : text.split(",");
  if (kind !== "duration" && kind !== "size") return kind.includes("int") ? Number(text) : text;
  const parsed = kind === "size" ? parseSize(text || "0") : parseLongDuration(text || "0");
  assert(parsed.ok, `the default of --${option.name} is valid`);
  return "bytes" in parsed ? parsed.bytes : nsToMs(parsed.ns);
}

/**
 * Validates the settings that only etcd-ts has. Returns an error message, or undefined. `nameOf` returns an option's
 * name as the user wrote it.
 */
export function validateOwnSettings(
  settings: OwnSettings,
  nameOf: (option: TableOption) => string,
): string | undefined {
  for (const option of OWN_OPTIONS) {
    const value = settingOf(settings, option);
    const reason = kindRefusal(option, value) ?? option.check?.(value as never, settings as never);
    if (reason !== undefined) return `${nameOf(option)} ${reason}`;
  }
  return undefined;
}

function kindRefusal({ kind, values }: Option, value: unknown): string | undefined {
  if (values?.includes(value as string) === false) return `must be one of ${values.join(", ")}`;
  if (Array.isArray(value) && value.some((item) => typeof item !== "string")) return "must be a list of strings";
  if (typeof value !== "number") return undefined;
  if (!Number.isFinite(value)) return "must be a finite number";
  if (kind !== "duration" && !Number.isInteger(value)) return "must be a whole number";
  return kind !== "int" && value < 0 ? "must not be negative" : undefined;
}
