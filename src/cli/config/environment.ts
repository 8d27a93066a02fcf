/** Flags from ETCD_* variables. Source of behaviour: etcd pkg/flags.SetFlagsFromEnv. */
import { goQuote } from "../../base/go/go-quote.ts";
import type { Logger } from "../../base/io/logger.ts";
import { redactValue } from "../../etcd/member/config/options/secrets.ts";
import { environmentName } from "../flags/flag-definition.ts";
import type { FlagSet } from "../flags/flag-set.ts";
import { strayCharacters } from "./stray-characters.ts";

export type EnvironmentOutcome =
  | { readonly kind: "ok" }
  | { readonly kind: "refused"; readonly reason: string }
  /** An environment variable and its flag have different values. DIVERGES: etcd also rejects equal values. */
  | { readonly kind: "conflict"; readonly variable: string };

const PREFIX = "ETCD";

/**
 * Sets each flag that was not given from its environment variable. Logs the variables used, and warns about unknown
 * ETCD_* variables.
 */
export function setFromEnvironment(
  flags: FlagSet,
  environment: Readonly<Record<string, string | undefined>>,
  log: Logger,
): EnvironmentOutcome {
  const given = new Set([...flags.givenNames()].map((name) => environmentName(PREFIX, name)));
  const used = new Set<string>();
  let refusal: string | undefined;
  for (const name of flags.names()) {
    const variable = environmentName(PREFIX, name);
    const value = environment[variable];
    if (given.has(variable) && value !== undefined && flags.hasValue(name, value)) used.add(variable);
    if (given.has(variable) || value === undefined || value === "") continue;
    used.add(variable);
    const reason = flags.set(name, value);
    if (reason === undefined)
      log.info("recognized and used environment variable", {
        "variable-name": variable,
        "variable-value": redactValue(name, value),
      });
    else {
      const stray = strayCharacters(value);
      const cause = stray === undefined ? reason : `${reason} (the value has ${stray})`;
      refusal = `invalid value ${goQuote(redactValue(name, value))} for ${variable}: ${cause}`;
    }
  }
  for (const [variable, value] of Object.entries(environment)) {
    if (used.has(variable)) continue;
    if (given.has(variable)) return { kind: "conflict", variable };
    if (!variable.startsWith(`${PREFIX}_`)) continue;
    const name = variable
      .slice(PREFIX.length + 1)
      .toLowerCase()
      .replaceAll("_", "-");
    log.warn("unrecognized environment variable", {
      "environment-variable": `${variable}=${redactValue(name, value ?? "")}`,
    });
  }
  return refusal === undefined ? { kind: "ok" } : { kind: "refused", reason: refusal };
}
