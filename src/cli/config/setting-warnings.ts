/**
 * Finds settings that have no effect or look mistyped. These warnings fail `--check-config`, and prevent startup
 * only if a protection is lost (`ignored-protection.ts`) or data would be looked for elsewhere (`missed-locations.ts`).
 */
import { isSecure, urlTexts } from "../../base/go/go-url.ts";
import { closestNames } from "../../base/text/closest-names.ts";
import {
  embeddedDefault,
  OPTIONS,
  settingOf,
  type TableOption,
} from "../../etcd/member/config/options/option-table.ts";
import { clientUrlsOf } from "../../wire/tls/unused-protection.ts";
import { environmentName } from "../flags/flag-definition.ts";
import type { FlagSet } from "../flags/flag-set.ts";
import { successorOf } from "../flags/renamed-flags.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import type { ConfigDraft } from "./config-draft.ts";
import { meantLocation } from "./location-names.ts";
import { strayCharacters } from "./stray-characters.ts";

export interface SettingWarning {
  /** The flag, environment variable or configuration key that the warning is about. */
  readonly setting: string;
  /** The warning text. It names the setting and contains no secret. */
  readonly message: string;
  /** If the server does not read the setting: its name and its value, which is never printed. */
  readonly ignored?: Readonly<Record<string, unknown>>;
}

type Environment = Readonly<Record<string, string | undefined>>;

const IGNORED_WITH_FILE = "with a configuration file, flags and ETCD_* variables are ignored; set it in the file";
/**
 * ETCD_* variables that are not meant as options. Kubernetes sets most of them for a Service whose name starts with
 * `etcd`.
 */
const FOREIGN_VARIABLE = /^ETCD_(TS_|VERSION$|UNSUPPORTED_ARCH$)|_SERVICE_(HOST|PORT)|_PORT($|_\d)/;

export function noEffect(setting: string, reason: string): SettingWarning {
  return { setting, message: `${setting} has no effect: ${reason}` };
}

export function notRead(setting: string, reason: string, value: unknown): SettingWarning {
  return { ...noEffect(setting, reason), ignored: { [setting]: value } };
}

/** Warns about flags that are ignored or repeated. Call it before environment variables are applied to `flags`. */
export function flagWarnings(flags: FlagSet, hasFile: boolean): SettingWarning[] {
  return SERVER_FLAGS.filter(({ name }) => flags.given(name)).flatMap(({ name, kind }) => {
    const flag = `--${name}`;
    if (kind === "ignored")
      return name === "config" ? notRead(flag, "did you mean --config-file?", true) : noEffect(flag, "it is obsolete");
    const option = OPTIONS.find((each) => each.name === name);
    if (hasFile && option !== undefined) return notRead(flag, IGNORED_WITH_FILE, flags.setting(option));
    if (!flags.overridden.has(name)) return [];
    return { setting: flag, message: `${flag} is given more than once, and only its last value has an effect` };
  });
}

/**
 * Warns about ETCD_* variables that have no effect. `file` is the path of the configuration file, or "" if there is
 * none.
 */
export function variableWarnings(environment: Environment, file: string): SettingWarning[] {
  const set = Object.keys(environment).filter((variable) => isOurs(variable) && environment[variable]);
  if (set.length === 0) return [];
  const known = OPTIONS.map(({ name }) => environmentName("ETCD", name));
  return set.flatMap((variable) => {
    if (variable === "ETCD_CONFIG_FILE")
      return environment[variable] === file ? [] : noEffect(variable, "--config-file overrides it");
    if (known.includes(variable)) return file === "" ? [] : notRead(variable, IGNORED_WITH_FILE, environment[variable]);
    if (FOREIGN_VARIABLE.test(variable)) return [];
    const name = variable.slice("ETCD_".length).toLowerCase().replaceAll("_", "-");
    const location = meantLocation(variable);
    const [closest] = location === undefined ? closestNames(variable, known) : [environmentName("ETCD", location)];
    const unknown = closest === undefined ? "unknown variable" : `unknown variable; did you mean ${closest}?`;
    const renamed = successorOf(name)?.replace(/^[^=]+/, (flag) => environmentName("ETCD", flag));
    return notRead(variable, renamed === undefined ? unknown : `it is now ${renamed}`, environment[variable]);
  });
}

/** True also for a location whose prefix is mistyped, or has a byte order mark before it. */
function isOurs(variable: string): boolean {
  return variable.startsWith("ETCD_") || (/e(tc|ct|td)/i.test(variable) && meantLocation(variable) !== undefined);
}

/** Warns about suspicious values from any source. `nameOf` returns an option's name as the user writes it. */
export function valueWarnings(draft: ConfigDraft, nameOf: (option: TableOption) => string): SettingWarning[] {
  return OPTIONS.filter(({ name }) => draft.given.has(name)).flatMap((option) => {
    const setting = nameOf(option);
    const value = settingOf(draft, option);
    const stray = [value].flat().map(strayCharacters).find(Boolean);
    if (stray !== undefined) return { setting, message: `${setting} has ${stray}, taken as part of the value` };
    if (option.name === "name" && /[,=]/.test(draft.name))
      return { setting, message: `${setting} has a comma or an equals sign, which initial-cluster cannot express` };
    const harm = harmfulValue(option.name, draft);
    if (harm !== undefined) return { setting, message: `${setting} ${harm}` };
    if (isOff(value) || value === embeddedDefault(option)) return [];
    const needed = OPTIONS.find(({ name }) => name === option.needs);
    if (needed !== undefined && isOff(settingOf(draft, needed))) return noEffect(setting, `it needs ${nameOf(needed)}`);
    if (isUnusedFile(option.field, draft))
      return { setting, message: `${setting} protects no listener: their URLs say http, not https` };
    const reason = unusedReason(option.name, draft) ?? unusedTlsReason(option.name, draft);
    return reason === undefined ? [] : noEffect(setting, reason);
  });
}

export function isOff(value: unknown): boolean {
  return Array.isArray(value) ? value.length === 0 : !value || value === "0";
}

function unusedReason(name: string, draft: ConfigDraft): string | undefined {
  switch (name) {
    case "memory-mlock":
      return "Node.js cannot lock memory";
    case "backend-bbolt-freelist-type":
      return "there is only one kind of free list";
    case "metrics":
      return draft.metrics === "extensive" ? undefined : "the choices are basic and extensive";
    case "compact-hash-check-time":
      if (draft.features.enabled("CompactHashCheck") || draft.autoMaintenance) return undefined;
      return "it needs the feature gate CompactHashCheck, or --auto-maintenance";
    case "auth-token-ttl":
      return draft.authToken.startsWith("jwt") ? "a JWT lasts for the ttl in auth-token" : undefined;
    case "grpc-keepalive-interval":
      return draft.grpcKeepaliveTimeoutMs > 0 ? undefined : "a grpc-keepalive-timeout of 0 turns pings off";
    case "self-signed-cert-validity":
      return draft.clientTls.autoTls || draft.peerTls.autoTls ? undefined : "it needs auto-tls or peer-auto-tls";
    default:
      return undefined;
  }
}

/** True for a certificate, CA or revocation list of listeners of which none has TLS. */
function isUnusedFile(field: string, draft: ConfigDraft): boolean {
  const [, side] = /^(client|peer)Tls\.(certFile|autoTls|trustedCaFile|crlFile)$/.exec(field) ?? [];
  const urls = side === "peer" ? draft.listenPeerUrls : [...clientUrlsOf(draft), ...draft.listenMetricsUrls];
  return side !== undefined && !urls.some(isSecure);
}

/** Returns why a TLS option has no effect, for the options that exist in both a client and a `peer-` variant. */
function unusedTlsReason(name: string, draft: ConfigDraft): string | undefined {
  const [prefix, tls] = name.startsWith("peer-") ? ["peer-", draft.peerTls] : ["", draft.clientTls];
  const hasFiles = tls.certFile !== "" || tls.keyFile !== "";
  const option = name.slice(prefix.length);
  if (option === "auto-tls") return hasFiles ? `${prefix}cert-file takes its place` : undefined;
  return option === "skip-client-san-verification" && tls.trustedCaFile === ""
    ? `callers are not asked for a certificate without ${prefix}trusted-ca-file`
    : undefined;
}

/** The size of the smallest database file: four pages. */
const DATABASE_BYTES_MIN = 4 * 4096;
/** The smallest useful quota. A member's own metadata takes several more pages before the first key is stored. */
const QUOTA_BYTES_MIN = 16 * 4096;
/** The size of the IDs and field tags in the request that publishes a member's name and client URLs, rounded up. */
const PUBLICATION_OVERHEAD_BYTES = 48;

/**
 * Describes a value that is accepted but does not do what it seems to. The caller puts the setting's name before the
 * returned text.
 */
function harmfulValue(name: string, draft: ConfigDraft): string | undefined {
  const { autoCompaction } = draft;
  switch (name) {
    case "max-txn-ops":
      return draft.maxTxnOps === 0 ? "is 0, which refuses every transaction with an operation" : undefined;
    case "max-request-bytes": {
      if (draft.maxRequestBytes === 0) return "is 0, which refuses every write";
      const published = [draft.name, ...urlTexts(draft.advertiseClientUrls ?? [])].join("  ");
      return draft.maxRequestBytes < PUBLICATION_OVERHEAD_BYTES + Buffer.byteLength(published)
        ? `is ${draft.maxRequestBytes} bytes, and a member that cannot publish its name and URLs in one request never serves: add a unit, as in 2MiB`
        : undefined;
    }
    case "quota-backend-bytes": {
      const bytes = draft.quotaBackendBytes;
      if (bytes <= 0 || bytes >= QUOTA_BYTES_MIN) return undefined;
      const size =
        bytes < DATABASE_BYTES_MIN ? "less than an empty database" : "which leaves little or no room for keys";
      return `is ${bytes} bytes, ${size}: add a unit, as in 8GiB`;
    }
    case "auto-compaction-retention":
      return autoCompaction.mode === "revision" && /[1-9].*[hms]$/.test(autoCompaction.retention)
        ? "is a duration, whose nanoseconds auto-compaction-mode=revision takes as revisions to keep: use the mode periodic"
        : undefined;
    default:
      return undefined;
  }
}
