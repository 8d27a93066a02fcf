/**
 * Turns the server's command line into its configuration and logger, with etcd's output and exit statuses: 0 for help
 * and --version, 2 for invalid flags, 1 for an invalid configuration.
 * Source of behaviour: etcd etcdmain/config.go and etcd.go.
 *
 *   const command = serverCommand({ args: process.argv.slice(1), environment: process.env, ...});
 *   if (command.kind === "exit") process.exit(command.status);
 */

import { resolve } from "node:path";
import { goQuote } from "../../base/go/go-quote.ts";
import { hostUrl } from "../../base/go/go-url.ts";
import { codeOf, readErrorText } from "../../base/io/node/file-error.ts";
import { CONFIG_FILE_NOTE } from "../../base/text/settings-form.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import type { LoggingConfig, ServerConfig } from "../../etcd/member/config/config.ts";
import { OPTIONS } from "../../etcd/member/config/options/option-table.ts";
import { inlineKeyOption, redactArguments, redactUrls } from "../../etcd/member/config/options/secrets.ts";
import { CONNECTION_TIMEOUT_MS } from "../../etcd/member/peer/stall-watch.ts";
import { environmentName } from "../flags/flag-definition.ts";
import { flagHints, wordHint } from "../flags/flag-hints.ts";
import { FlagSet } from "../flags/flag-set.ts";
import { flagsHelp, type ProgramVersions, USAGE, versionLines } from "../flags/help.ts";
import { renamedFlags } from "../flags/renamed-flags.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import { createLogger, type LoggerResult, type ServerLogger } from "../log/zap-logger.ts";
import { addressWarnings } from "./address-warnings.ts";
import { certificateWarnings, peerPortWarning } from "./certificate-warnings.ts";
import { checkConfig } from "./check-config.ts";
import { type ConfigDraft, draftFromFlags } from "./config-draft.ts";
import { draftFromFile } from "./config-file.ts";
import type { DefaultHost } from "./default-host.ts";
import { setFromEnvironment } from "./environment.ts";
import { ignoredProtection } from "./ignored-protection.ts";
import { ignoredSettings } from "./ignored-settings.ts";
import { type MissedLocation, missedLocations } from "./missed-locations.ts";
import { flagWarnings, type SettingWarning, valueWarnings, variableWarnings } from "./setting-warnings.ts";
import { validateDraft } from "./validate.ts";
import { rotationWarnings, validateLogging } from "./validate-logging.ts";
import { typingHint, yamlText } from "./yaml-document.ts";

export interface ServerCommandDeps {
  /** The program name, followed by its arguments. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Reads a whole file. Throws the system error on failure. */
  readonly readFile: (path: string) => Uint8Array;
  readonly openLogger: (config: LoggingConfig) => LoggerResult;
  /** Called with the data directory before any file is created, including the log file. */
  readonly onDataDir?: (dataDir: string) => void;
  readonly defaultHost: () => DefaultHost;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
  readonly versions: ProgramVersions;
}

export type ServerCommand =
  | { readonly kind: "exit"; readonly status: number }
  | {
      readonly kind: "start";
      readonly config: ServerConfig;
      readonly logger: ServerLogger;
      readonly configFile: string | undefined;
      /** The caller must check these against the disk before it starts (`location-check.ts`). */
      readonly missedLocations: readonly MissedLocation[];
    };

interface Context extends ServerCommandDeps {
  /** True for `--check-config`, which prints plain lines instead of logging and opens no log file. */
  readonly isCheck: boolean;
  /** Warnings collected so far, to be printed or logged later. */
  readonly warnings: SettingWarning[];
}

const EXIT_REFUSED_CONFIG = 1;
const EXIT_REFUSED_FLAGS = 2;
const EARLY_LOG: LoggingConfig = { level: "info", format: "json", outputs: ["stderr"], rotation: undefined };
const DEFAULT_PEER_URL = "http://localhost:2380";
const DEFAULT_CLIENT_URL = "http://localhost:2379";

export function serverCommand(deps: ServerCommandDeps): ServerCommand {
  const flags = new FlagSet(SERVER_FLAGS);
  const parsed = flags.parse(deps.args.slice(1));
  if (parsed.kind === "help") {
    deps.stderr(`${USAGE}\n`);
    deps.stdout(`${flagsHelp(OPTIONS)}\n`);
    return exit(0);
  }
  if (parsed.kind === "refused") {
    const names = deps.args.map((arg) => arg.replace(/^--?/, "").replace(/=.*/s, ""));
    const reason = redactUrls(parsed.reason);
    const hints = [...renamedFlags(names), ...flagHints(parsed.name)];
    deps.stderr([reason, USAGE, ...hints, `failed to start: ${terminalText(reason)}`, ""].join("\n"));
    return exit(EXIT_REFUSED_FLAGS);
  }
  const isCheck = flags.bool("check-config");
  const context: Context = { ...deps, isCheck, warnings: [], ...(isCheck && { openLogger: silentLogger }) };
  if (parsed.rest.length > 0) return rejectStrayArgument(context, deps.args.length - parsed.rest.length);
  if (flags.bool("version")) {
    deps.stdout(versionLines(deps.versions));
    return exit(0);
  }
  const path = flags.text("config-file") || deps.environment.ETCD_CONFIG_FILE || "";
  context.warnings.push(...flagWarnings(flags, path !== ""), ...variableWarnings(deps.environment, path));
  return path === "" ? fromFlags(context, flags) : fromFile(context, path);
}

function silentLogger(): LoggerResult {
  return { ok: true, logger: createLogger({ level: "fatal", format: "json", sinks: [], wallNow: () => 0 }) };
}

function rejectStrayArgument(context: Context, index: number): ServerCommand {
  const reason = `${goQuote(redactArguments(context.args)[index]!)} is not a valid flag`;
  return refuse(context, undefined, reason, { step: wordHint(context.args, index) });
}

/** Prints the warnings and errors of `--check-config`. The exit status is 1 if there are any. */
function verdict({ warnings, stderr }: Context, errors: readonly string[]): ServerCommand {
  const lines = [...warnings.map(({ message }) => `warning: ${message}`), ...errors.map((error) => `error: ${error}`)];
  for (const line of lines) stderr(`${terminalText(redactUrls(line))}\n`);
  if (lines.length > 0) return exit(EXIT_REFUSED_CONFIG);
  stderr("The configuration is valid.\n");
  return exit(0);
}

function logWarnings({ warnings }: Context, log: ServerLogger): void {
  for (const { message, setting } of warnings) log.warn(terminalText(redactUrls(message)), { setting });
}

function exit(status: number): ServerCommand {
  return { kind: "exit", status };
}

/** Logs why the configuration is invalid and returns exit status 1. Without `logger`, logs to stderr. */
function refuse(
  context: Context,
  logger: ServerLogger | undefined,
  reason: string,
  { advertiseMissing = false, step }: { advertiseMissing?: boolean; step?: string | undefined } = {},
): ServerCommand {
  if (context.isCheck) return verdict(context, [step === undefined ? reason : `${reason}. ${step}`]);
  const log = (logger ?? earlyLog(context)).with({ caller: "etcdmain/etcd.ts" });
  log.info("Running: ", { args: redactArguments(context.args) });
  logWarnings(context, log);
  log.warn("failed to verify flags", { error: redactUrls(reason) });
  if (advertiseMissing) log.warn("advertise client URLs are not set", { error: reason });
  logCause(log, reason, step);
  return exit(EXIT_REFUSED_CONFIG);
}

/** The last line of a refusal. etcd's own lines are warnings, which --log-level may hide. */
function logCause(log: ServerLogger, reason: string, step?: string): void {
  log.fatal("failed to start: the settings are invalid", { error: redactUrls(reason), "next-step": step });
}

function earlyLog(context: Context): ServerLogger {
  const opened = context.openLogger(EARLY_LOG);
  if (!opened.ok) throw new Error(opened.reason);
  return opened.logger;
}

function fromFlags(context: Context, flags: FlagSet): ServerCommand {
  const early = earlyLog(context);
  const log = early.with({ caller: "flags/flag.ts" });
  const { ETCD_VERSION: version, ...environment } = context.environment;
  if (version)
    early
      .with({ caller: "etcdmain/config.ts" })
      .warn("cannot set special environment variable", { key: "ETCD_VERSION", value: version });
  const outcome = setFromEnvironment(flags, environment, log);
  if (outcome.kind === "conflict") {
    if (context.isCheck)
      return verdict(context, [`${outcome.variable} and its flag have different values; remove one`]);
    log.fatal(
      "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))",
      { "environment-variable": outcome.variable },
    );
    return exit(EXIT_REFUSED_CONFIG);
  }
  early.flushSync();
  if (outcome.kind === "refused") return refuse(context, undefined, outcome.reason);
  const draft = draftFromFlags(flags);
  raiseRaftTimeouts(draft, early);
  if (draft.program.discoveryFallback === "proxy")
    return refuse(
      context,
      undefined,
      `v2 proxy is deprecated, and --discovery-fallback can't be configured as "proxy"`,
    );
  return finish(context, draft, undefined);
}

function raiseRaftTimeouts(draft: ConfigDraft, early: ServerLogger): void {
  const log = early.with({ caller: "etcdmain/config.ts" });
  if (draft.raftReadTimeoutMs < CONNECTION_TIMEOUT_MS) {
    draft.raftReadTimeoutMs = CONNECTION_TIMEOUT_MS;
    log.info("raft-read-timeout increased to minimum value: 5s");
  }
  if (draft.raftWriteTimeoutMs < CONNECTION_TIMEOUT_MS) {
    draft.raftWriteTimeoutMs = CONNECTION_TIMEOUT_MS;
    log.info("raft-write-timeout increased to minimum value: 5s");
  }
  early.flushSync();
}

function fromFile(context: Context, path: string): ServerCommand {
  let bytes: Uint8Array;
  try {
    bytes = context.readFile(path);
  } catch (error) {
    if (codeOf(error) === "") throw error;
    return refuse(context, undefined, readErrorText(path, error));
  }
  const source = yamlText(bytes);
  if (!source.ok) return refuse(context, undefined, source.reason);
  const read = draftFromFile(source.text, context.warnings);
  if (read.kind === "exit") {
    context.stderr(redactUrls(read.text));
    return exit(read.status);
  }
  if (read.kind === "refused") return refuse(context, undefined, read.reason + typingHint(source.text));
  return finish(context, read.draft, path);
}

/** Opens the logger, validates the remaining settings and fills in the defaults that depend on the machine. */
function finish(context: Context, draft: ConfigDraft, path: string | undefined): ServerCommand {
  const warn = (warnings: readonly SettingWarning[]): void => void context.warnings.push(...warnings);
  const nameOf = (name: string): string => givenName(name, path !== undefined, context.environment);
  const inline = inlineKeyOption(draft);
  if (inline !== undefined)
    return refuse(context, undefined, `${nameOf(inline.name)} holds the contents of a file, instead of its path`);
  warn(valueWarnings(draft, ({ name }) => nameOf(name)));
  warn(rotationWarnings(draft.program.log, nameOf("log-rotation-config-json")));
  const logging = validateLogging(draft.program.log);
  if (logging.kind === "panic") {
    context.stderr(logging.text);
    return exit(EXIT_REFUSED_FLAGS);
  }
  if (logging.kind === "refused") return refuse(context, undefined, logging.reason);
  context.onDataDir?.(draft.dataDir || `${draft.name}.etcd`);
  const opened = context.openLogger(logging.logging);
  if (!opened.ok) return refuse(context, undefined, opened.reason);
  const { logger } = opened;
  const validation = validateDraft(draft, logging.logging);
  const checks = logger.with({ caller: "embed/config.ts" });
  for (const { message, fields } of validation.warnings) checks.warn(message, fields);
  const { result } = validation;
  const refuseSettings = (reason: string, advertiseMissing = false): ServerCommand => {
    if (path === undefined) return refuse(context, logger, reason, { advertiseMissing });
    // As in etcd, an invalid configuration file is reported on stderr. The log that it configures gets the cause too.
    if (logging.logging.outputs.some((output) => output !== "stderr")) logCause(logger, reason);
    logger.flushSync();
    return refuse(context, undefined, reason, { advertiseMissing });
  };
  if (!result.ok && path !== undefined) return refuseSettings(result.reason, result.advertiseMissing);
  const main = logger.with({ caller: "etcdmain/config.ts" });
  if (path !== undefined) {
    main.info(
      "loaded server configuration, other configuration command line flags and environment variables will be ignored if provided",
      { path },
    );
  }
  for (const { name, deprecated } of OPTIONS) if (deprecated && draft.given.has(name)) main.warn(deprecated);
  if (!result.ok) return refuseSettings(result.reason, result.advertiseMissing);
  const ignored = ignoredSettings(context.warnings);
  const unprotected = ignoredProtection(ignored, draft);
  if (unprotected !== undefined) return refuseSettings(unprotected);
  const missed = missedLocations(draft, ignored, nameOf);
  for (const { setting, message } of missed)
    if (!context.warnings.some((warning) => warning.message === message)) warn([{ setting, message }]);
  const log = logger.with({ caller: "etcdmain/etcd.ts" });
  log.info("Running: ", { args: redactArguments(context.args) });
  const config = withDefaultHost(result.config, context.defaultHost(), log);
  const dataDir = config.dataDir || `${config.name}.etcd`;
  const sources = { readFile: context.readFile, nowMs: Date.now(), nameOf };
  warn([...addressWarnings(config, draft.given, nameOf), ...certificateWarnings(config, sources)]);
  if (context.isCheck) {
    const { settings, errors } = checkConfig({ ...config, dataDir }, draft, context.readFile);
    // Only --check-config needs this warning. A running member knows whether authentication is enabled, and warns by
    // itself.
    const shared = peerPortWarning(config, sources);
    if (shared?.hasUsers === true) warn([shared]);
    const remark = shared?.hasUsers === false ? `# If authentication is enabled, ${shared.message}\n` : "";
    context.stdout(settings + remark);
    return verdict(context, errors);
  }
  logWarnings(context, log);
  if (config.dataDir === "") log.warn("'data-dir' was empty; using default", { "data-dir": dataDir });
  const configFile = path === undefined ? undefined : resolve(path);
  if (configFile !== undefined) log.info(CONFIG_FILE_NOTE, { "config-file": configFile });
  return { kind: "start", config: { ...config, dataDir }, logger, configFile, missedLocations: missed };
}

/** Returns the key, variable or flag by which the user has set an option. */
function givenName(name: string, hasFile: boolean, environment: Context["environment"]): string {
  if (hasFile) return OPTIONS.find((option) => option.name === name)?.key || name;
  const variable = environmentName("ETCD", name);
  return environment[variable] ? variable : `--${name}`;
}

/**
 * Replaces a default advertise URL with the machine's address if the listener binds to 0.0.0.0. Also derives the
 * default initial cluster from the member's name and peer URLs.
 */
function withDefaultHost(config: ServerConfig, found: DefaultHost, log: ServerLogger): ServerConfig {
  let { advertisePeerUrls, advertiseClientUrls, initialCluster } = config;
  let used = false;
  const [peer] = config.listenPeerUrls;
  const [client] = config.listenClientUrls;
  if (found.ok && isOnly(advertisePeerUrls, DEFAULT_PEER_URL) && peer?.hostname === "0.0.0.0") {
    advertisePeerUrls = [hostUrl("http", `${found.host}:${peer.port}`)];
    used = true;
  }
  if (config.name !== "default" && initialCluster === `default=${DEFAULT_PEER_URL}`)
    initialCluster = advertisePeerUrls.map((url) => `${config.name || "default"}=${url.text}`).join(",");
  if (found.ok && isOnly(advertiseClientUrls, DEFAULT_CLIENT_URL) && client?.hostname === "0.0.0.0") {
    advertiseClientUrls = [hostUrl("http", `${found.host}:${client.port}`)];
    used = true;
  }
  if (found.ok && used) log.info("detected default host for advertise", { host: found.host });
  if (!found.ok) log.info("failed to detect default host", { error: found.reason });
  return { ...config, advertisePeerUrls, advertiseClientUrls, initialCluster };
}

function isOnly(urls: readonly { readonly text: string }[], text: string): boolean {
  return urls.length === 1 && urls[0]!.text === text;
}
