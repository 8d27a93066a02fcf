/** Finds the commands in our source text, and feeds those of our own programs to their parsers. */
import { Command, type Invocation, type ProgramSpec } from "../../src/cli/cobra/command.ts";
import { withExtensions } from "../../src/cli/cobra/extension.ts";
import { checkArgumentCount, validInvocation } from "../../src/cli/cobra/program.ts";
import { DEV_PROGRAM } from "../../src/cli/dev/dev-command.ts";
import { ETCDCTL } from "../../src/cli/etcdctl/etcdctl-program.ts";
import { ETCDCTL_EXTENSIONS } from "../../src/cli/etcdctl/extensions.ts";
import { etcdutlProgram } from "../../src/cli/etcdutl/commands.ts";
import { ETCDUTL_EXTENSIONS } from "../../src/cli/etcdutl/extensions.ts";
import { FlagSet } from "../../src/cli/flags/flag-set.ts";
import { SERVER_FLAGS } from "../../src/cli/flags/server-flags.ts";
import { gatewayCommand } from "../../src/cli/proxy/gateway-command.ts";
import { grpcProxyCommand } from "../../src/cli/proxy/grpc-proxy-command.ts";

/** Stands for a value that is inserted at run time. */
export const INSERTED = "…";

/** No command is run, so their dependencies can be left empty. */
const UNUSED = {} as never;
const PROGRAMS: Readonly<Record<string, ProgramSpec>> = {
  etcdctl: { ...withExtensions(ETCDCTL, ETCDCTL_EXTENSIONS), prefixMatching: false },
  etcdutl: {
    ...withExtensions(
      etcdutlProgram(UNUSED),
      ETCDUTL_EXTENSIONS.flatMap((create) => create(UNUSED)),
    ),
    prefixMatching: false,
  },
  etcd: { ...DEV_PROGRAM, commands: [...DEV_PROGRAM.commands!, gatewayCommand(UNUSED), grpcProxyCommand(UNUSED)] },
};
const INSERTION = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
const TEMPLATE = new RegExp(`(?<![\\w\`])(reading|changing)\`((?:${INSERTION.source}|[^\`])*)\``, "g");
const SAMPLE_VALUES: readonly string[] = ["1", "1s", "http://a:1"];

export interface Template {
  readonly effect: string;
  /** The template on one line, including its interpolations. */
  readonly text: string;
  readonly words: readonly string[];
}

export function isOurs(program: string | undefined): boolean {
  return Object.hasOwn(PROGRAMS, program ?? "");
}

export function withoutComments(source: string): string {
  return source.replace(/^\s*\/\*[\s\S]*?\*\/|(^| )\/\/ .*$/gm, "");
}

export function withoutTemplates(source: string): string {
  return source.replace(TEMPLATE, "");
}

export function wordsOf(text: string): string[] {
  return text.replace(INSERTION, INSERTED).match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
}

/** The uses of `reading` and `changing`. An insertion that begins with `etcdctl` stands for that program. */
export function templatesIn(source: string): Template[] {
  return Array.from(source.matchAll(TEMPLATE), ([, effect, body]) => {
    const text = body!.replace(/\s+/g, " ");
    const words = wordsOf(text.replace(/^node dist\/cli\/(\w+)\.js/, "$1"));
    return { effect: effect!, text, words: text.startsWith("${etcdctl") ? words.with(0, "etcdctl") : words };
  });
}

/** The command that the words run, such as "etcdctl member list"; undefined if our parser refuses them. */
export function parsedPath(
  [program, ...args]: readonly string[],
  { mayRunOn = false }: { readonly mayRunOn?: boolean } = {},
): string | undefined {
  const isServer = program === "etcd" && !/^[a-z]/.test(args[0] ?? "");
  for (const sample of samplesOf(args)) {
    if (!isServer) {
      const invocation = validInvocation(PROGRAMS[program!]!, sample);
      const path = invocation && (mayRunOn || hasArgumentCount(invocation)) ? invocation.command.path : undefined;
      if (path !== undefined && path !== program) return path;
    } else if (new FlagSet(SERVER_FLAGS).parse(sample.filter((word) => word !== "1")).kind === "ok") return "etcd";
  }
  return undefined;
}

function hasArgumentCount(invocation: Invocation): boolean {
  try {
    checkArgumentCount(invocation);
    return true;
  } catch {
    return false;
  }
}

/** The command that the words only name, perhaps with flags that it has; undefined if they give it arguments. */
export function mentionedPath([program, ...args]: readonly string[]): string | undefined {
  const spec = PROGRAMS[program!]!;
  const { command, args: rest } = new Command(spec, spec, undefined).find(args);
  const isFlag = (word: string): boolean =>
    word === `--${INSERTED}` ||
    word === "--help" ||
    command
      .flags()
      .sorted()
      .some(({ spec: { name } }) => word === `--${name}`);
  return rest.every(isFlag) ? command.path : undefined;
}

/** Whether a command line begins here, and not a sentence such as "etcdctl asks for the password". */
export function beginsCommand([program, word = ""]: readonly string[]): boolean {
  const names = PROGRAMS[program!]?.commands?.map(({ use }) => use.split(" ")[0]);
  return names !== undefined && (word.startsWith("-") || names.includes(word));
}

/** An inserted word may be an empty array, and an inserted or placeholder value has the flag's type. */
function samplesOf(words: readonly string[]): string[][] {
  const choices = words.map((word, at): string[][] => {
    if (word === INSERTED) return [["1"], []];
    const [, flag = "", value = word] = /^(--[\w-]+=)(.*)/.exec(word) ?? [];
    const isValue = flag !== "" || words[at - 1]?.startsWith("-") === true;
    const isOpen = isValue && /…|\$|^[A-Z_]+$|[A-Z]{4}/.test(value);
    return isOpen ? SAMPLE_VALUES.map((sample) => [flag + sample]) : [[word.replaceAll(/["']/g, "")]];
  });
  return choices.reduce((all, each) => all.flatMap((start) => each.map((end) => [...start, ...end])), [[]]);
}
