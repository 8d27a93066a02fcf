/** For `etcdctl doctor --migration`: checks the command line of a running etcd with this server's flag parser. */
import { flagHints } from "./flag-hints.ts";
import { FlagSet } from "./flag-set.ts";
import { renamedFlags } from "./renamed-flags.ts";
import { SERVER_FLAGS } from "./server-flags.ts";

/**
 * Returns one sentence for each flag that etcd-ts would not accept. `args` excludes the program name. No sentence
 * quotes a value, which may be secret. Rules that involve several settings are not checked, because environment
 * variables may supply the other settings.
 */
export function refusedFlags(args: readonly string[]): string[] {
  const refusals: string[] = [];
  for (let at = 0; at < args.length && args[at] !== "--"; at++) {
    const [, name, inlineValue] = /^--?([^=]+)(=.*)?$/s.exec(args[at]!) ?? [];
    if (name === undefined) continue;
    const kind = SERVER_FLAGS.find((flag) => flag.name === name)?.kind;
    // etcd takes no positional arguments, so a word without a dash after an unknown flag is that flag's value.
    const takesValue =
      kind === undefined ? !/^--?[a-z]/i.test(args[at + 1] ?? "") : kind !== "bool" && kind !== "ignored";
    const words = inlineValue === undefined && takesValue ? args.slice(at, ++at + 1) : [args[at]!];
    if (kind === undefined) refusals.push(renamedFlags([name])[0] ?? `--${name} no longer exists`);
    else refusals.push(...valueRefusal(name, words));
  }
  return [...new Set(refusals)];
}

function valueRefusal(name: string, words: readonly string[]): string[] {
  const flags = new FlagSet(SERVER_FLAGS);
  const isRefused = flags.parse(words).kind === "refused";
  if (name === "discovery-fallback" && flags.text(name) === "proxy") return [`--${name} can no longer be proxy`];
  // --force-new-cluster is usually left over from a recovery, and removes all other members. Always report it, because
  // startup does not reliably catch it: startup rejects the flag only if the other members have a quorum by themselves.
  if (name === "force-new-cluster" && flags.bool(name)) return [`--${name} must go: it removes all other members`];
  if (!isRefused) return [];
  if (name === "feature-gates") return [`--${name} names a gate that etcd 3.7 does not have`];
  return flagHints(name).map((hint) => hint.replace(/\.$/, ", and not its present value"));
}
