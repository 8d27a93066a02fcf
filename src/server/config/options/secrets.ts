/** Keeps secret settings out of the log, the debug endpoints and `--check-config`. */
import { OPTIONS } from "./option-table.ts";

const REDACTED = "REDACTED";

function isSecret(name: string): boolean {
  const option = OPTIONS.find((each) => each.name === name);
  // A misspelled flag is not in the option table, but its value may still be secret.
  return option === undefined ? /passw|secret/.test(name) : option.secret === true;
}

/** Hides passwords, and the signatures of Azure's shared access URLs. */
export function redactUrls(text: string): string {
  return text.replace(/(:\/\/[^\s:/@,]*):[^\s,]*@/g, `$1:${REDACTED}@`).replace(/([?&]sig=)[^\s&"]+/g, `$1${REDACTED}`);
}

/** The value of the flag `name`, safe to print. */
export function redactValue(name: string, value: string): string {
  return value !== "" && isSecret(name) ? REDACTED : redactUrls(value);
}

export function redactArguments(args: readonly string[]): string[] {
  return args.map((arg, i) => {
    const before = /^--?([^=]+)$/.exec(args[i - 1] ?? "")?.[1];
    if (before !== undefined && isSecret(before)) return REDACTED;
    const flag = /^--?([^=]+)=/.exec(arg);
    return flag === null ? redactUrls(arg) : flag[0] + redactValue(flag[1]!, arg.slice(flag[0].length));
  });
}
