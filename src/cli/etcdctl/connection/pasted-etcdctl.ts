/** Builds the start of a suggested etcdctl command, with the same connection flags as the user's own command. */
import { absoluteValue } from "../../absolute-paths.ts";
import type { Invocation } from "../../cobra/command.ts";
import { environmentName } from "../../flags/flag-definition.ts";

const CONNECTION_FLAGS = ["cacert", "cert", "key", "insecure-transport", "insecure-skip-tls-verify", "user"];
/** The flags that hold the user's own secrets. They are cleared when the command is for another user. */
export const SECRET_FLAGS: readonly string[] = ["password", "auth-jwt-token"];

/**
 * Returns a function that builds the command prefix for an endpoint, without the password. A setting that is in the
 * environment is overridden through `env`, because etcdctl rejects a flag whose variable is also set.
 */
export function pastedEtcdctl(
  { flags }: Pick<Invocation, "flags">,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): (endpoint: string, user?: string) => string[] {
  const variable = (name: string): string => environmentName("ETCDCTL", name);
  const isInEnvironment = (name: string): boolean => Boolean(environment[variable(name)]);
  const given = CONNECTION_FLAGS.filter((name) => flags.changed(name) && !isInEnvironment(name)).map(
    (name): [string, string] => {
      const value = flags.lookup(name)!.valueText();
      return [name, name === "user" ? value.split(":", 1)[0]! : absoluteValue(name, value)];
    },
  );
  return (endpoint, user) => {
    const values = new Map([["endpoints", endpoint], ...given]);
    if (user !== undefined) {
      values.set("user", user);
      for (const name of SECRET_FLAGS.filter(isInEnvironment)) values.set(name, "");
    }
    const variables = [...values].flatMap(([name, value]) =>
      isInEnvironment(name) ? `${variable(name)}=${value}` : [],
    );
    const words = [...values].flatMap(([name, value]) => (isInEnvironment(name) ? [] : `--${name}=${value}`));
    return [...(variables.length > 0 ? ["env", ...variables] : []), "etcdctl", ...words];
  };
}
