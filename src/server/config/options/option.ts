/**
 * One entry of the option table. It defines the flag, its `ETCD_*` variable, its key in the configuration file, its
 * default, validation and help, its row in docs/reference/flags.md, and its field in `ServerConfig`.
 */

/** The type of the field, for each kind that an option of etcd-ts may have. */
interface OwnKinds {
  string: string;
  bool: boolean;
  int: number;
  uint: number;
  /** `90s` or `7d`; the field holds milliseconds. */
  duration: number;
  /** `8GiB`; the field holds bytes. */
  size: number;
  /** Comma-separated, in the given order. */
  strings: readonly string[];
  /** One of `values`. */
  enum: string;
}

export type OptionKind =
  | keyof OwnKinds
  | "int64"
  | "uint32"
  | "uint64"
  /** Comma-separated URLs, sorted. */
  | "urls"
  /** Comma-separated URLs, or `*`. */
  | "origins"
  /** Comma-separated, sorted, without duplicates. */
  | "unique-strings"
  /** Comma-separated, each one of `values`. */
  | "enums"
  | "feature-gates"
  /** Accepted and dropped; needs no argument. */
  | "ignored";

export interface Option {
  /** The flag, without dashes. */
  readonly name: string;
  readonly kind: OptionKind;
  /** As the command line takes it. The empty string is the kind's zero value. */
  readonly default: string;
  /** The default of `startEtcd()`, where it differs from the program's. */
  readonly embeddedDefault?: string;
  /** May have several lines. */
  readonly help: string;
  /** Shown by `--help` in place of the default; false shows the name alone. */
  readonly shown?: string | false;
  /** The dotted path in the configuration file, if it is not the name; false if a file cannot set the option. */
  readonly key?: string | false;
  readonly values?: readonly string[];
  /** The unit of an integer of etcd's. The option then also accepts a size or a duration. */
  readonly unit?: "bytes" | "megabytes" | "milliseconds" | "seconds";
  /** For `strings`: a repeated flag adds to the list instead of replacing it. */
  readonly repeatable?: boolean;
  /** The value is never printed. */
  readonly secret?: boolean;
  /** The name of an option without which this one has no effect. Setting this one alone causes a warning. */
  readonly needs?: string;
  /** The warning to log when the option is set. */
  readonly deprecated?: string;
  /** Returns why the value is invalid, as in "must be at least 1s". `settings` holds all fields, for cross-checks. */
  readonly check?: (value: never, settings: never) => string | undefined;
}

/** Entries by the name of their field. */
export type Options = Readonly<Record<string, Option>>;

/** The typed fields of entries that are declared `as const`. */
export type SettingsOf<Entries> = {
  readonly [Field in keyof Entries]: Entries[Field] extends { readonly values: readonly (infer Value)[] }
    ? Value
    : Entries[Field] extends { readonly kind: infer Kind extends keyof OwnKinds }
      ? OwnKinds[Kind]
      : never;
};
