/**
 * The names of the fields that etcd's options may set. The fields are public API, so `ServerConfig` declares them
 * explicitly instead of deriving them from the option table.
 */
import type { ServerConfig } from "../../config.ts";
import type { Option } from "../option.ts";

type Section = "autoCompaction" | "clientTls" | "peerTls" | "discovery" | "tracing";
type NestedField = { [Name in Section]: `${Name}.${keyof ServerConfig[Name] & string}` }[Section];

/**
 * Options by the field that they set. Fields under `program.` are read by the `etcd` program and never reach the
 * member.
 */
export type EtcdOptions = { readonly [Field in keyof ServerConfig | NestedField | `program.${string}`]?: Option };
