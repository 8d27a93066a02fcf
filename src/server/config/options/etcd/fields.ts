/** The fields that etcd's options may set. They are public API, so `ServerConfig` spells them out. */
import type { ServerConfig } from "../../config.ts";
import type { Option } from "../option.ts";

type Section = "autoCompaction" | "clientTls" | "peerTls" | "discovery" | "tracing";
type NestedField = { [Name in Section]: `${Name}.${keyof ServerConfig[Name] & string}` }[Section];

/** Entries by field. Fields under `program.` are read by the `etcd` program and never reach the member. */
export type EtcdOptions = { readonly [Field in keyof ServerConfig | NestedField | `program.${string}`]?: Option };
