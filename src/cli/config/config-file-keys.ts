/**
 * The keys of the configuration file, derived from the table of server options (option-table.ts). Keys match in any
 * case, as in etcd.
 */
import { closestNames } from "../../base/text/closest-names.ts";
import type { OptionKind } from "../../etcd/member/config/options/option.ts";
import { OPTIONS, type TableOption } from "../../etcd/member/config/options/option-table.ts";
import { successorOf } from "../flags/renamed-flags.ts";

function fileOnly(name: string, kind: OptionKind, field: string): TableOption {
  return { name, kind, field, default: "", help: "", group: "", isOwn: false };
}

/** Options that only a configuration file can set. `name` is the key in the file. */
export const FILE_ONLY_OPTIONS: readonly TableOption[] = [
  fileOnly("client-transport-security.allowed-cn", "strings", "clientTls.allowedCNs"),
  fileOnly("client-transport-security.skip-client-san-verification", "bool", "clientTls.skipClientSanVerification"),
];

/** Legacy keys that each allow one common name or host name instead of a list. */
const SINGLE_NAME_OPTIONS = ["ClientTLSInfo", "PeerTLSInfo"].flatMap((section) =>
  ["AllowedCN", "AllowedHostname"].map((name) => fileOnly(`${section}.${name}`, "string", "")),
);

export const FILE_OPTIONS: readonly TableOption[] = [
  ...OPTIONS.filter(({ key }) => key !== false),
  ...FILE_ONLY_OPTIONS,
  ...SINGLE_NAME_OPTIONS,
];

export function keyOf({ key, name }: TableOption): string {
  return key || name;
}

export function optionAt(path: string): TableOption | undefined {
  return FILE_OPTIONS.find((option) => keyOf(option).toLowerCase() === path.toLowerCase());
}

export function isSection(path: string): boolean {
  return FILE_OPTIONS.some((option) => keyOf(option).toLowerCase().startsWith(`${path.toLowerCase()}.`));
}

/**
 * Explains why a key of the configuration file is ignored, and what to write instead. `section` is empty or ends with a
 * dot.
 */
export function unknownKeyReason(section: string, key: string): string {
  const name = key
    .toLowerCase()
    .replaceAll("_", "-")
    .replace(/^(-+|etcd-)/, "");
  const successor = successorOf(name);
  const renamed = OPTIONS.find((option) => option.name === successor);
  if (successor !== undefined) return `it is now ${renamed ? keyOf(renamed) : successor.replace("=", ": ")}`;
  const meant =
    OPTIONS.find((option) => option.name === name) ??
    FILE_OPTIONS.find((option) => `.${keyOf(option)}`.endsWith(`.${name}`));
  if (meant?.key === false) return `a file cannot set --${meant.name}`;
  if (meant !== undefined) return `write ${placeOf(keyOf(meant))}`;
  const siblings = FILE_OPTIONS.map(keyOf)
    .filter((path) => path.toLowerCase().startsWith(section.toLowerCase()))
    .map((path) => path.slice(section.length).split(".")[0]!);
  const [closest] = closestNames(name, siblings);
  return closest === undefined ? "unknown key" : `unknown key; did you mean ${closest}?`;
}

function placeOf(path: string): string {
  return path.includes(".") ? path.split(".").reverse().join(" under ") : `${path} at the top level`;
}
