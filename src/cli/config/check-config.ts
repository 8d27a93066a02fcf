/**
 * `etcd --check-config`: reports the effective settings, and errors that would otherwise appear only during startup.
 * Writes no files.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type GoUrl, isSecure, urlTexts } from "../../base/go/go-url.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { readErrorText } from "../../base/io/node/file-error.ts";
import { memoryLimits } from "../../base/io/node/memory-usage.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { shellQuote } from "../../base/text/shell-quote.ts";
import { readRootPassword } from "../../etcd/api/services/auth/required-auth.ts";
import { tokenOptionsRefusal } from "../../etcd/api/services/auth/token-check.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { type MemberConfig, memberConfig } from "../../etcd/member/config/member-config.ts";
import { OPTIONS, settingOf, type TableOption } from "../../etcd/member/config/options/option-table.ts";
import { redactValue } from "../../etcd/member/config/options/secrets.ts";
import { readJoinPassword } from "../../start/join/grpc-cluster-admin.ts";
import { type ClientTlsFlags, clientTls } from "../../wire/tls/client-tls.ts";
import { revokedSerials } from "../../wire/tls/revocation-list.ts";
import { listenerTls } from "../../wire/tls/server-tls.ts";
import { standbyExposure } from "../../wire/tls/standby-access.ts";
import { tlsSettings } from "../../wire/tls/tls-settings.ts";
import { unusedProtection } from "../../wire/tls/unused-protection.ts";
import type { ConfigDraft } from "./config-draft.ts";
import { FILE_ONLY_OPTIONS } from "./config-file-keys.ts";

const FILE_OPTION = /-file$|^(join|discovery)-(cacert|cert|key)$/;

export interface ConfigReport {
  /** The effective settings as text, one per line. */
  readonly settings: string;
  readonly errors: readonly string[];
}

type ReadFile = (path: string) => Uint8Array;

export function checkConfig(config: ServerConfig, { program }: ConfigDraft, readFile: ReadFile): ConfigReport {
  let member: MemberConfig;
  try {
    member = memberConfig(config, memoryLimits());
  } catch (error) {
    if (!(error instanceof BootstrapError)) throw error;
    return { settings: "", errors: [error.message] };
  }
  const { initialCluster, autoCompaction, featuresText } = config;
  const effective = { ...member, initialCluster, autoCompaction, features: featuresText, program };
  const lines = [
    ...OPTIONS.map((option) => `--${option.name}=${valueText(option, effective)}\n`),
    ...FILE_ONLY_OPTIONS.map((option) => `# ${option.name}: ${valueText(option, effective)}\n`),
  ];
  const errors = [...fileErrors(config, readFile), ...missingCertificates(config)];
  const exposure = unusedProtection(config) ?? standbyExposure(config);
  if (exposure !== undefined) errors.push(exposure);
  if (initialCluster !== "" && !member.initialCluster.has(config.name))
    errors.push(`initial-cluster has no member with the name ${goQuote(config.name)}`);
  return { settings: lines.join(""), errors };
}

function valueText(option: TableOption, settings: object): string {
  const value = settingOf(settings, option);
  if (option.kind === "duration") return goDurationTextMs(value as number);
  return shellQuote(redactValue(option.name, String(option.kind === "urls" ? urlTexts(value as GoUrl[]) : value)));
}

function missingCertificates(config: ServerConfig): string[] {
  const sides = [
    { name: "listen-client-urls", urls: config.listenClientUrls, tls: config.clientTls },
    { name: "listen-client-http-urls", urls: config.listenClientHttpUrls, tls: config.clientTls },
    { name: "listen-metrics-urls", urls: config.listenMetricsUrls, tls: config.clientTls },
    { name: "listen-peer-urls", urls: config.listenPeerUrls, tls: config.peerTls },
  ];
  return sides
    .filter(({ urls, tls }) => urls.some(isSecure) && !tls.autoTls && (tls.certFile === "" || tls.keyFile === ""))
    .map(({ name }) => `${name} uses https, but its certificate or key file is not set`);
}

/** Loads the files that the settings refer to, as startup would, and collects the errors. */
function fileErrors(config: ServerConfig, readFile: ReadFile): string[] {
  const unreadable = OPTIONS.filter(({ name }) => FILE_OPTION.test(name)).flatMap((option) => {
    const path = (settingOf(config, option) ?? "") as string;
    try {
      const bytes = path === "" ? undefined : readFile(path);
      const isBadList = bytes !== undefined && option.name.endsWith("crl-file") && !revokedSerials(Buffer.from(bytes));
      return isBadList ? `${option.name}: ${path} is no revocation list, so every certificate would be rejected` : [];
    } catch (error) {
      return `${option.name}: ${readErrorText(path, error)}`;
    }
  });
  const token = tokenOptionsRefusal(config.authToken, readFile);
  const errors = [...unreadable, ...(token === undefined ? [] : [`auth-token: ${token}`])];
  if (unreadable.length > 0) return errors;
  const loads = [
    () => loadTls(config, "client"),
    () => loadTls(config, "peer"),
    () => loadDialTls("join", { cert: config.joinCert, key: config.joinKey, cacert: config.joinCacert }),
    () => loadDialTls("discovery", config.discovery),
    () => readRootPassword(config.authRootPasswordFile),
    () => config.joinPasswordFile && readJoinPassword(config.joinPasswordFile),
  ];
  for (const load of loads)
    try {
      load();
    } catch (error) {
      errors.push(reasonOf(error));
    }
  return [...new Set(errors)];
}

function loadTls(config: ServerConfig, kind: "client" | "peer"): void {
  const platform = { clock: new NodeClock(), random: new NodeRandom(), logger: SILENT_LOGGER };
  // Disable --auto-tls, which would write a certificate to disk.
  const withoutAuto = {
    ...config,
    clientTls: { ...config.clientTls, autoTls: false },
    peerTls: { ...config.peerTls, autoTls: false },
  };
  const settings = tlsSettings(withoutAuto, kind, platform);
  const clientUrls = [...config.listenClientUrls, ...config.listenClientHttpUrls, ...config.listenMetricsUrls];
  if (kind === "peer" || clientUrls.some(isSecure)) listenerTls(settings, platform, false);
}

/** A member first reads these files when it has lost its data, which is too late to find a mistake. */
function loadDialTls(group: string, { cert, key, cacert }: Pick<ClientTlsFlags, "cert" | "key" | "cacert">): void {
  if (cert === "" && cacert === "") return;
  try {
    clientTls({ cert, key: cert && key, cacert, serverName: "", insecureSkipVerify: false }, new NodeClock());
  } catch (cause) {
    throw new Error(`${group}-cert, ${group}-key or ${group}-cacert: ${reasonOf(cause)}`, { cause });
  }
}
