/** The reference page of all commands, from the specs that the programs run. */
import type { CommandSpec } from "../../src/cli/cobra/command.ts";
import { withExtensions } from "../../src/cli/cobra/extension.ts";
import type { FlagSpec } from "../../src/cli/cobra/flag-set.ts";
import { DEV_PROGRAM } from "../../src/cli/dev/dev-command.ts";
import { ETCDCTL } from "../../src/cli/etcdctl/etcdctl-program.ts";
import { ETCDCTL_EXTENSIONS } from "../../src/cli/etcdctl/extensions.ts";
import { etcdutlProgram } from "../../src/cli/etcdutl/commands.ts";
import { ETCDUTL_EXTENSIONS } from "../../src/cli/etcdutl/extensions.ts";
import { gatewayCommand } from "../../src/cli/proxy/gateway-command.ts";
import { grpcProxyCommand } from "../../src/cli/proxy/grpc-proxy-command.ts";
import { code, fenced, page, prose, table } from "./markdown.ts";

const INTRODUCTION = `The commands of [etcdctl](#etcdctl), [etcdutl](#etcdutl) and [etcd](#etcd). The flags of a program also apply to its
commands, and \`--help\` after a command gives details and examples. The server's flags have [their own page](flags.md).`;
const OWN = " *(etcd-ts only)*";
/** No command is run, so their dependencies can be left empty. */
const UNUSED = {} as never;

export function commandsPage(): string {
  const programs: readonly CommandSpec[] = [
    withExtensions(ETCDCTL, ETCDCTL_EXTENSIONS),
    withExtensions(
      etcdutlProgram(UNUSED),
      ETCDUTL_EXTENSIONS.flatMap((create) => create(UNUSED)),
    ),
    {
      use: "etcd",
      short: "The server and its proxies.",
      commands: [...DEV_PROGRAM.commands!, gatewayCommand(UNUSED), grpcProxyCommand(UNUSED)],
    },
  ];
  return page("Commands", [INTRODUCTION, ...programs.flatMap((program) => sections(program, ""))]);
}

/** `parent` is empty, or the words before this command with a space after them. */
function sections(spec: CommandSpec, parent: string): string[] {
  const path = parent + spec.use.split(" ")[0]!;
  const flags = [...(spec.flags ?? []), ...(spec.persistentFlags ?? [])].filter(({ hidden }) => !hidden);
  const children = (spec.commands ?? []).filter(({ hidden }) => !hidden).sort((a, b) => (a.use < b.use ? -1 : 1));
  return [
    `${parent === "" ? "##" : "###"} ${path}`,
    prose(spec.short) + (spec.isExtension ? OWN : ""),
    spec.run !== undefined && spec.use.includes(" ") ? fenced(parent + spec.use) : "",
    table(["flag", "type", "default", "description"], flags.map(row)),
    ...children.flatMap((child) => sections(child, `${path} `)),
  ];
}

function row(flag: FlagSpec): string[] {
  const names = `${flag.shorthand ? `-${flag.shorthand}, ` : ""}--${flag.name}`;
  return [
    code(names),
    flag.kind,
    flag.required ? "required" : code(flag.default),
    prose(flag.usage) + (flag.isExtension ? OWN : ""),
  ];
}
