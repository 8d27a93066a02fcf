/** The reference page of the server's flags, from the option table. */
import { FILE_ONLY_OPTIONS } from "../../src/cli/config/config-file-keys.ts";
import { helpLines, USAGE } from "../../src/cli/flags/help.ts";
import { OPTIONS, type TableOption } from "../../src/etcd/member/config/options/option-table.ts";
import { code, fenced, page, prose, table } from "./markdown.ts";

const INTRODUCTION = `Each flag has a variable: \`--data-dir\` is \`ETCD_DATA_DIR\`. Its key in a configuration file is its name unless the
description gives another, where a dot stands for nesting. The field is its place in \`config\` of
[\`startEtcd()\`](embedding.md). See also [Configuration](../guide/configuration.md) and the
[differences from etcd](compat/flags.md).`;

export function flagsPage(): string {
  const groups = [...new Set(OPTIONS.map(({ group }) => group))].flatMap((title) => [
    `## ${title}`,
    table(["flag", "type", "default", "description", "field"], OPTIONS.filter(({ group }) => group === title).map(row)),
  ]);
  const fileOnly = FILE_ONLY_OPTIONS.map(({ name, kind, field }) => [code(name), kind, code(field)]);
  return page("Server flags", [
    INTRODUCTION,
    fenced(USAGE),
    ...groups,
    "## Keys without a flag",
    table(["key", "type", "field"], fileOnly),
  ]);
}

function row(option: TableOption): string[] {
  const { name, kind, unit, values, key, needs, field, isOwn, embeddedDefault } = option;
  const description = [prose(helpLines(option).join("\n"))];
  if (needs !== undefined) description.push(`Needs \`--${needs}\`.`);
  if (key !== undefined) description.push(key === false ? "A file cannot set it." : `Key: ${code(key)}.`);
  if (isOwn && embeddedDefault !== undefined)
    description.push(`Default of \`startEtcd()\`: ${code(embeddedDefault) || "empty"}.`);
  return [
    code(`--${name}`),
    values?.map(code).join(", ") ?? unit ?? kind,
    code(option.shown || option.default),
    description.join(" "),
    field.startsWith("program.") ? "" : code(field),
  ];
}
