/**
 * `etcd --check-config`: reports the effective settings, and errors that would otherwise appear only during startup.
 * Writes no files.
 */
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type GoUrl, isSecure, urlTexts } from "../../base/go/go-url.ts";
import { memoryLimits } from "../../base/io/node/memory-usage.ts";
import { shellQuote } from "../../base/text/shell-quote.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { type MemberConfig, memberConfig } from "../../etcd/member/config/member-config.ts";
import { OPTIONS, settingOf, type TableOption } from "../../etcd/member/config/options/option-table.ts";
import { redactValue } from "../../etcd/member/config/options/secrets.ts";
import { standbyExposure } from "../../wire/tls/standby-access.ts";
import { unusedProtection } from "../../wire/tls/unused-protection.ts";
import type { ConfigDraft } from "./config-draft.ts";
import { FILE_ONLY_OPTIONS } from "./config-file-keys.ts";
import { fileErrors } from "./file-errors.ts";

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
