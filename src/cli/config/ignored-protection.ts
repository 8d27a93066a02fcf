/**
 * Finds security settings that the server would ignore, and whose effect nothing else has: a misplaced or misspelled
 * key of the configuration file, a misspelled variable, or a flag or variable beside a file.
 *
 * DIVERGES: etcd starts without the protection (SECURITY.md).
 */
import { inspect } from "node:util";
import { type GoUrl, isSecure } from "../../base/go/go-url.ts";
import { settingOf, type TableOption } from "../../etcd/member/config/options/option-table.ts";
import { checksCallers, clientUrlsOf } from "../../wire/tls/unused-protection.ts";
import type { ConfigDraft } from "./config-draft.ts";
import type { IgnoredSetting } from "./ignored-settings.ts";
import { isOff } from "./setting-warnings.ts";

/** Returns the reason to refuse the start, if a protection was asked for in vain and is not in effect anyway. */
export function ignoredProtection(ignored: readonly IgnoredSetting[], draft: ConfigDraft): string | undefined {
  const found = ignored.find(({ options, value }) =>
    options
      // A key at the top level can have slipped out of the other section only if that side has TLS.
      .filter((option, rank) => rank === 0 || urlsOf(option, draft).some(isSecure))
      .some((option) => isLacking(option, value, draft)),
  );
  return found && `a security setting protects nothing. ${found.message}`;
}

function urlsOf({ field }: TableOption, draft: ConfigDraft): readonly GoUrl[] {
  return /peer/i.test(field) ? draft.listenPeerUrls : clientUrlsOf(draft);
}

/** True if the server admits more callers, or exposes more data, than it would with this value of the option. */
function isLacking(option: TableOption, value: unknown, draft: ConfigDraft): boolean {
  const tls = option.field.startsWith("peerTls.") ? draft.peerTls : draft.clientTls;
  const urls = urlsOf(option, draft);
  const [hasTls, isUnset] = [urls.some(isSecure), isOff(settingOf(draft, option))];
  switch (option.field.replace(/^(client|peer)Tls\./, "")) {
    case "clientCertAuth":
      return isUnset && !checksCallers(tls, urls);
    case "trustedCaFile":
    case "crlFile":
      return isUnset && hasTls;
    case "certFile":
    case "autoTls":
      return hasTls && tls.certFile === "" && !tls.autoTls;
    case "listenClientUrls":
    case "listenClientHttpUrls":
    case "listenPeerUrls":
      return !hasTls && /\b(https|unixs):/.test(inspect(value));
    case "backupRecipients":
      return isUnset && draft.backupUrl !== "";
    case "allowedCNs":
    case "allowedHostnames":
    case "authRootPasswordFile":
      return isUnset;
    default:
      return false;
  }
}
