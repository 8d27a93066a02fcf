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
  /** A duration such as `90s` or `7d`. The field holds milliseconds. */
  duration: number;
  /** A size such as `8GiB`. The field holds bytes. */
  size: number;
  /** A comma-separated list, kept in the given order. */
  strings: readonly string[];
  /** One of the option's `values`. */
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
  /** A comma-separated list, which is sorted and deduplicated. */
  | "unique-strings"
  /** A comma-separated list of items from the option's `values`. */
  | "enums"
  | "feature-gates"
  /** A flag that is accepted and ignored. It needs no argument. */
  | "ignored";

export interface Option {
  /** The flag, without dashes. */
  readonly name: string;
  readonly kind: OptionKind;
  /** The default, written as on the command line. The empty string is the kind's zero value. */
  readonly default: string;
  /** The default in `startEtcd()`, if it differs from the default of the `etcd` program. */
  readonly embeddedDefault?: string;
  /** The help text. It may have several lines. */
  readonly help: string;
  /** The text that `--help` shows in place of the default. If false, only the flag's name is shown. */
  readonly shown?: string | false;
  /** The dotted path in the configuration file, if it differs from `name`. False if a file cannot set the option. */
  readonly key?: string | false;
  readonly values?: readonly string[];
  /**
   * The unit of an option that etcd takes as a plain integer. With a unit, the option also accepts a size or a
   * duration.
   */
  readonly unit?: "bytes" | "megabytes" | "milliseconds" | "seconds";
  /** For the kind `strings`: if true, repeating the flag adds to the list instead of replacing it. */
  readonly repeatable?: boolean;
  /** If true, the value is never printed. */
  readonly secret?: boolean;
  /** The name of an option without which this one has no effect. Setting this one alone causes a warning. */
  readonly needs?: string;
  /** The warning to log when the option is set. */
  readonly deprecated?: string;
  /** Returns why the value is invalid, as in "must be at least 1s". `settings` holds all fields, for cross-checks. */
  readonly check?: (value: never, settings: never) => string | undefined;
}

/** Options by the name of the field that they set. */
export type Options = Readonly<Record<string, Option>>;

/** Derives the type of the settings from a table of options that is declared `as const`. */
export type SettingsOf<Entries> = {
  readonly [Field in keyof Entries]: Entries[Field] extends { readonly values: readonly (infer Value)[] }
    ? Value
    : Entries[Field] extends { readonly kind: infer Kind extends keyof OwnKinds }
      ? OwnKinds[Kind]
      : never;
};
