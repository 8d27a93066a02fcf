/**
 * Builds the decoder's tables from the Go modules of Kubernetes. `generated.proto` has the wire types, the Go structs
 * have the JSON rules, and the two are joined by field number. src/apps/kubernetes/schema.ts describes the result.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import protobuf from "protobufjs";
import type { Release } from "./releases.ts";

const MACHINERY_PACKAGES = ["pkg/apis/meta/v1", "pkg/runtime", "pkg/api/resource", "pkg/util/intstr"];
/** Types with their own JSON form. The decoder needs only their wire format. */
const CUSTOM_JSON = /^(meta\.v1\.(Time|MicroTime|Duration|FieldsV1)|\w+\.(Quantity|IntOrString|RawExtension))$/;

interface GoPackage {
  readonly namespace: string;
  readonly code: string;
  readonly version: string;
}

interface Tables {
  readonly versions: Map<string, string>;
  readonly messages: Map<string, string>;
}

/**
 * The text of src/apps/kubernetes/generated/tables.ts. The first release takes precedence; the others add the kinds and
 * fields that it has removed.
 */
export function kubernetesTables(releases: readonly Release[]): string {
  const versions = new Map<string, string>();
  const messages = new Map<string, string>();
  for (const older of releases.map(readRelease)) {
    for (const [name, text] of older.versions) if (!versions.has(name)) versions.set(name, text);
    for (const [name, text] of older.messages) {
      const newer = messages.get(name);
      messages.set(name, newer === undefined ? text : withRemovedFields({ newer, older: text }));
    }
  }
  const table = (name: string, rows: Map<string, string>): string => {
    const lines = [...rows].map(([key, text]) => row(key, text));
    return `export const ${name}: Readonly<Record<string, string>> = {\n${lines.sort().join("")}};\n`;
  };
  const versionNames = releases.map(({ api }) => basename(api).replace("api@", ""));
  return [
    `// Generated from k8s.io/api and k8s.io/apimachinery ${versionNames.join(", ")} (Apache-2.0).`,
    "// Do not edit: run `npm run generate:kubernetes`. Over 500 lines because each message takes one line.",
    table("PACKAGES", versions),
    table("MESSAGES", messages),
  ].join("\n");
}

/** Kubernetes never reuses a field number. A removed field becomes an optional pointer: shown only if it is stored. */
function withRemovedFields({ newer, older }: { readonly newer: string; readonly older: string }): string {
  const fields: string[] = newer.match(/\S+/g) ?? [];
  const numbers = new Set(fields.map((field) => Number.parseInt(field, 10)));
  const removed = (older.match(/\S+/g) ?? []).filter((field) => !numbers.has(Number.parseInt(field, 10)));
  return [...fields, ...removed.map((field) => field.replace(/p?e?z?$/, "pe"))].join(" ");
}

function readRelease(modules: Release): Tables {
  const root = new protobuf.Root();
  const folders = readdirSync(modules.api, { recursive: true, encoding: "utf8" })
    .filter((path) => basename(path) === "generated.proto")
    .map((path) => join(modules.api, dirname(path)))
    .concat(MACHINERY_PACKAGES.map((path) => join(modules.apimachinery, path)));
  const packages = folders.map((folder) => readPackage(root, folder));
  root.resolveAll();
  const versions = new Map<string, string>();
  const messages = new Map<string, string>();
  for (const { namespace, code, version } of packages) {
    const group = /const GroupName = "(.*)"/.exec(code)?.[1];
    if (group !== undefined) versions.set(group === "" ? version : `${group}/${version}`, shortName(namespace));
    for (const type of (root.lookup(`.${namespace}`) as protobuf.Namespace).nestedArray) {
      if (type instanceof protobuf.Type && type.name !== "QuantityValue")
        messages.set(shortName(type.fullName), fieldsText(type, definingCode(type.name, code, packages)));
    }
  }
  return { versions, messages };
}

function readPackage(root: protobuf.Root, folder: string): GoPackage {
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  const parsed = protobuf.parse(read("generated.proto"), root, { keepCase: true });
  const sources = readdirSync(folder).filter((name) => name.endsWith(".go") && !/generated|_test/.test(name));
  const code = sources.map((name) => read(name).replace(/^\s*\/\/.*$/gm, "")).join("\n");
  return { namespace: parsed.package!, code, version: basename(folder) };
}

/** Follows `type X v1.X` to the package that has the struct. */
function definingCode(name: string, code: string, packages: readonly GoPackage[]): string {
  const alias = new RegExp(`^type ${name} (\\w+)\\.${name}$`, "m").exec(code)?.[1];
  if (alias === undefined) return code;
  const imported = new RegExp(`\\b${alias} "(.*)"`).exec(code)?.[1]?.replaceAll("/", ".");
  return packages.find(({ namespace }) => namespace === imported)?.code ?? code;
}

function row(name: string, text: string): string {
  return `  "${name}": "${text}",\n`;
}

function shortName(name: string): string {
  return name.replace(/^\.?k8s\.io\.(api|apimachinery\.pkg(\.apis|\.api|\.util)?)\./, "");
}

function fieldsText(type: protobuf.Type, code: string): string {
  const isCustom = CUSTOM_JSON.test(shortName(type.fullName));
  const isList = new RegExp(`^type ${type.name} \\[\\]`, "m").test(code);
  const struct = new RegExp(`^type ${type.name} struct \\{$([^]*?)^\\}`, "m").exec(code)?.[1] ?? "";
  return type.fieldsArray
    .map((field) => {
      const { name, rules } =
        isCustom || isList ? { name: field.name, rules: isList ? "w" : "" } : jsonRules(field, struct);
      const shape = field.map ? "m" : field.repeated ? "r" : "";
      const typeName = field.resolvedType?.parent === type.parent ? field.resolvedType.name : shortName(field.type);
      return [field.id, name, typeName, shape + rules].join(":");
    })
    .join(" ");
}

function jsonRules(field: protobuf.Field, struct: string): { name: string; rules: string } {
  const lines = struct.split("\n").filter((line) => new RegExp(`protobuf:"\\w+,${field.id}[,"]`).test(line));
  if (lines.length !== 1) throw new Error(`${field.fullName}: ${lines.length} Go fields have the number ${field.id}`);
  const [declaration = "", tags = ""] = lines[0]!.split("`");
  const words = declaration.trim().split(/\s+/);
  const [name = "", ...options] = (/json:"([^"]*)"/.exec(tags)?.[1] ?? "").split(",");
  const rules = [
    words.at(-1)!.startsWith("*") ? "p" : "",
    options.includes("omitempty") ? "e" : "",
    options.includes("omitzero") ? "z" : "",
  ];
  // Go inlines only embedded structs; another field without a JSON name has its Go name.
  return { name: name === "" && words.length > 1 ? words[0]! : name, rules: rules.join("") };
}
