/**
 * Detects whether a member is configured by flags or by environment variables, so that advice can name options the same
 * way. Also lists each option's variable and file key for `settings-form.ts`, which rewrites that advice.
 */
import type { ServerOptions, SettingsForm } from "../../base/text/settings-form.ts";
import { OPTIONS } from "../../server/config/options/option-table.ts";
import { environmentName } from "../flags/flag-definition.ts";

export const SERVER_OPTIONS: ServerOptions = new Map(
  OPTIONS.map(({ name, key = name, kind }) => [
    name,
    { key: key || undefined, variable: environmentName("ETCD", name), isSwitch: kind === "bool" },
  ]),
);

/**
 * For a member without a configuration file, returns whether it counts as configured by flags or by variables:
 * whichever sets more options. `isFlag` returns true if an option is on the command line.
 */
export function formWithoutFile(
  isFlag: (name: string) => boolean,
  environment: Readonly<Record<string, string | undefined>>,
): SettingsForm {
  const variables = [...SERVER_OPTIONS].flatMap(([name, { variable }]) => (environment[variable] ? name : []));
  const flags = [...SERVER_OPTIONS.keys()].filter((name) => isFlag(name) && !variables.includes(name));
  return variables.length > flags.length
    ? { usual: "variables", path: "", exceptions: flags }
    : { usual: "flags", path: "", exceptions: variables };
}
