/**
 * Keeps credentials out of the log, the debug endpoints and `--check-config`. A value is printed only if it is known to
 * be harmless: it belongs to an option of the table that is not marked `secret`, and it is not a key
 * given in place of its path.
 */

import { holdsKey } from "../../../../base/text/shown-path.ts";
import { ARCHIVE_URL_OPTIONS } from "../archive-url.ts";
import { OPTIONS, settingOf, type TableOption } from "./option-table.ts";

const REDACTED = "REDACTED";

/** Hides a URL's password or token, and every query value but the options of an archive URL. */
export function redactUrls(text: string): string {
  return text
    .replace(/(:\/\/[^\s:/@,]*):[^\s,]*@/g, `$1:${REDACTED}@`)
    .replace(/:\/\/[^\s:/,]+@/g, `://${REDACTED}@`)
    .replace(/([?&])([\w.-]+)=[^\s&?"]+/g, (whole, mark: string, name: string) =>
      ARCHIVE_URL_OPTIONS.includes(name) ? whole : `${mark}${name}=${REDACTED}`,
    );
}

/** The value of the flag `name`, safe to print. */
export function redactValue(name: string, value: string): string {
  const option = OPTIONS.find((each) => each.name === name);
  const isHarmless = option === undefined ? name === "config-file" : option.secret !== true;
  if (value !== "" && (!isHarmless || holdsKey(value))) return REDACTED;
  return name === "auth-token" ? redactTokenOptions(value) : redactUrls(value);
}

/** Hides `priv-key` and unknown options of --auth-token. An HMAC secret cannot be told from a path. */
export function redactTokenOptions(text: string): string {
  const shown = (option: string): string =>
    /^(simple$|jwt$|$|sign-method=|pub-key=|ttl=)/.test(option) && !holdsKey(option)
      ? option
      : `${option.startsWith("priv-key=") ? "priv-key=" : ""}${REDACTED}`;
  return text.split(",").map(shown).join(",");
}

/**
 * A command line, safe to print. A word belongs to the last flag before it, since an unquoted password may be several
 * words. The values of the flags `alsoHidden` are treated as secrets.
 */
export function redactArguments(args: readonly string[], alsoHidden: readonly string[] = []): string[] {
  let flag: string | undefined;
  const printed = (value: string): string => {
    // The shell splits an unquoted key into several words.
    if (holdsKey(value)) flag = "";
    return flag === undefined ? redactUrls(value) : redactValue(alsoHidden.includes(flag) ? "" : flag, value);
  };
  return args.map((arg, i) => {
    const isSecretValue = OPTIONS.some(({ name, secret }) => secret && args[i - 1]?.replace(/^--?/, "") === name);
    const [, head, name, value = ""] = (isSecretValue ? null : /^(--?([\w-]+)(?:=|$))(.*)$/s.exec(arg)) ?? [];
    if (head === undefined) return printed(arg);
    flag = name;
    return head + printed(value);
  });
}

/** Finds a setting that holds a key in place of its path. Starting with it would log the key as a path. */
export function inlineKeyOption(settings: object): TableOption | undefined {
  return OPTIONS.find((option) => option.secret !== true && holdsKey(String(settingOf(settings, option))));
}
