/**
 * The common setup of every etcdctl command: reads flags and environment, and creates the connection and the output
 * printer. Follows etcd's etcdctl/ctlv3/command/global.go and pkg/flags (environment variables).
 */

import { goQuote } from "../../../base/go/go-quote.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { bareEndpoint, splitUrlList } from "../../../base/text/url-list.ts";
import { withPortProbe, withProxy } from "../../../wire/client/failure-evidence.ts";
import { proxyFromEnvironment } from "../../../wire/client/proxy-from-environment.ts";
import type { Invocation } from "../../cobra/command.ts";
import type { FlagSet } from "../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";
import { environmentVariable } from "../../exact-process.ts";
import { environmentName } from "../../flags/flag-definition.ts";
import { createPrinter } from "../../print/create-printer.ts";
import { writeError } from "../../print/output.ts";
import type { Printer } from "../../print/printer.ts";
import { askPassword } from "../terminal/stdin.ts";
import { Connection, type ConnectionConfig, SEND_BYTES_MAX } from "./connection.ts";
import type { Deadline } from "./deadline.ts";
import { blamedSilence, connectionHint, errorHint, type Silence } from "./failure-hint.ts";
import type { ClientLimits } from "./limit-hints.ts";
import { pastedEtcdctl } from "./pasted-etcdctl.ts";
import { shownValue } from "./shown-flags.ts";
import type { SecureFlags } from "./tls-files.ts";

export interface Session {
  readonly connection: Connection;
  readonly printer: Printer;
  /** When --command-timeout expires, counted from the start of the command. */
  readonly deadline: Deadline;
}

export const clock: NodeClock = new NodeClock();

/** Configures and connects. Throws {@link CommandExit}. */
export async function openSession(invocation: Invocation): Promise<Session> {
  const settings = await clientSettings(invocation);
  const deadline = commandDeadline(invocation);
  const connection = await connect(settings.config());
  return { connection, printer: settings.printer, deadline };
}

/**
 * Opens a session, runs `work`, and closes the session. `end` converts an error from `work` into the error with which
 * the program exits.
 */
export async function withSession(
  invocation: Invocation,
  work: (session: Session) => Promise<void>,
  end: (error: unknown) => Error = failed,
): Promise<void> {
  const session = await openSession(invocation);
  try {
    await work(session);
  } catch (error) {
    throw end(error);
  } finally {
    session.connection.close();
  }
}

export interface ClientSettings {
  readonly endpoints: readonly string[];
  readonly printer: Printer;
  /**
   * Returns the connection settings, optionally for other endpoints than those in the flags. Throws {@link CommandExit}
   * for unusable TLS files.
   */
  config(endpoints?: readonly string[]): ConnectionConfig;
}

/** Reads flags and the variables of `globalFlags`, and prompts for a password if needed. */
export async function clientSettings(
  invocation: Invocation,
  globalFlags: FlagSet = invocation.command.inheritedFlags(),
): Promise<ClientSettings> {
  const { flags } = invocation;
  const namesUser = flags.text("user") !== "";
  applyEnvironment(invocation, globalFlags);
  // DIVERGES: etcdctl drops the user, and acts as the token's (ADR 0071). A token does override ETCDCTL_USER.
  if (namesUser && flags.text("auth-jwt-token") !== "")
    throw badArgs("`--user` and `--auth-jwt-token` cannot be set at the same time, choose one");
  if (flags.text("discovery-srv-name") !== "" && flags.text("discovery-srv") === "" && !flags.changed("endpoints"))
    throw badArgs("--discovery-srv-name needs --discovery-srv");
  if (flags.bool("debug")) {
    for (const flag of globalFlags.sorted())
      writeError(`${environmentName("ETCDCTL", flag.spec.name)}=${shownValue(flag)}\n`);
  }
  const endpoints = await endpointsFromFlags(invocation);
  const secure = secureFlags(invocation);
  const auth = await authFromFlags(invocation);
  const printer = await createPrinter(flags.text("write-out"), flags.bool("hex"));
  if (printer === undefined) throw new CommandExit(ExitCode.BadFeature, "unsupported output format");
  const files = usesTls(secure) ? await import("./tls-files.ts") : undefined;
  limits = {
    sendBytesMax: flags.number("max-request-bytes") > 0 ? flags.number("max-request-bytes") : SEND_BYTES_MAX,
    receiveBytesMax: flags.number("max-recv-bytes") > 0 ? flags.number("max-recv-bytes") : 2 ** 31 - 1,
  };
  etcdctl = pastedEtcdctl(invocation)(endpoints.join(","));
  const config = (others?: readonly string[]): ConnectionConfig => ({
    endpoints: others ?? endpoints,
    dialTimeoutMs: flags.durationMs("dial-timeout"),
    keepaliveTimeMs: flags.durationMs("keepalive-time"),
    keepaliveTimeoutMs: flags.durationMs("keepalive-timeout"),
    sendBytesMax: flags.number("max-request-bytes"),
    receiveBytesMax: flags.number("max-recv-bytes"),
    tls: files?.tlsFromFlags(secure),
    proxyFor: proxyFromEnvironment(process.env),
    onNoResponse: logNoResponse,
    onLongWait: () => writeError(`Hint: still trying to connect. ${connectionHint(silences.splice(0)[0]!)}\n`),
    ...auth,
  });
  return { endpoints, printer, config };
}

/** The latest failure of each endpoint that did not respond to this process. */
let silences: Silence[] = [];
let limits: ClientLimits = { sendBytesMax: 0, receiveBytesMax: 0 };
let etcdctl: readonly string[] | undefined;

/** Returns the hint to print for a command that failed with this reason. */
export async function explainFailure(reason: string | undefined): Promise<string | undefined> {
  const silence = blamedSilence(reason, silences);
  if (silence === undefined) return errorHint(reason ?? "", limits, etcdctl);
  return connectionHint(silence.reason.startsWith("connected") ? silence : await withPortProbe(silence));
}

/**
 * Records an unresponsive endpoint, and logs it in the Go client's format, which programs that parse stderr already
 * skip.
 */
function logNoResponse(endpoint: string, error: string, usesTls: boolean): void {
  const silence = withProxy({ endpoint, reason: error, usesTls }, proxyFromEnvironment(process.env));
  silences = [...silences.filter((each) => each.endpoint !== endpoint), silence];
  const ts = new Date(clock.wallNow()).toISOString();
  writeError(
    `${JSON.stringify({ level: "warn", ts, logger: "etcd-client", msg: "no answer from endpoint", endpoint, error })}\n`,
  );
}

/** Opens the connection. On failure, the program exits with the bad-connection code. */
export async function connect(config: ConnectionConfig): Promise<Connection> {
  try {
    return await Connection.open(config, clock);
  } catch (error) {
    throw failed(error, ExitCode.BadConnection);
  }
}

/**
 * Opens several connections, one at a time. Each password check takes the server a tenth of a second, so many
 * concurrent logins would time out.
 */
export async function connectAll(config: ConnectionConfig, count: number): Promise<Connection[]> {
  const connections: Connection[] = [];
  while (connections.length < count) connections.push(await connect(config));
  return connections;
}

export function commandDeadline(invocation: Invocation): Deadline {
  return clock.now() + invocation.flags.durationMs("command-timeout");
}

/**
 * The deadline of a call that waits forever by default. It is set only by an explicit --command-timeout other than 0.
 * DIVERGES: etcdctl ignores that flag for these calls (ADR 0071).
 */
export function givenDeadline(invocation: Invocation): Deadline {
  const { flags } = invocation;
  const isGiven = flags.changed("command-timeout") && flags.durationMs("command-timeout") !== 0;
  return isGiven ? commandDeadline(invocation) : undefined;
}

/** The default time to keep trying to connect. It is long enough for a member to restart. */
const CONNECT_WAIT_MS = 15_000;

/**
 * Returns the deadline for connecting, for commands that otherwise run without a time limit. DIVERGES: etcd's etcdctl
 * tries forever.
 */
export function connectDeadline({ flags }: Invocation): Deadline {
  const given = ["dial-timeout", "command-timeout"]
    .filter((name) => flags.changed(name))
    .map((name) => flags.durationMs(name));
  if (given.includes(0)) return undefined;
  return clock.now() + (given.length === 0 ? CONNECT_WAIT_MS : Math.max(...given));
}

/** Converts a call's error to a {@link CommandExit} with the given exit code. Other errors are returned unchanged. */
export function failed(error: unknown, code: number = ExitCode.Error, wrap?: (text: string) => string): Error {
  if (error instanceof CommandExit) return error;
  if (!(error instanceof Error)) throw error;
  if (error.name !== "ClientError") return error;
  return new CommandExit(code, wrap === undefined ? error.message : wrap(error.message));
}

export function badArgs(reason: string): CommandExit {
  return new CommandExit(ExitCode.BadArgs, reason);
}

/**
 * Sets flags that were not given from ETCDCTL_<FLAG> variables. Invalid values are reported and, as in etcd, ignored,
 * except that an invalid boolean means false: ETCDCTL_INSECURE_TRANSPORT=no must not send a password in the clear.
 * DIVERGES: invalid endpoints are refused, because the command and its password would go to the default endpoint.
 */
function applyEnvironment(invocation: Invocation, globalFlags: FlagSet): void {
  const { flags } = invocation;
  for (const flag of globalFlags.sorted()) {
    const { name } = flag.spec;
    const variable = environmentName("ETCDCTL", name);
    const value = environmentVariable(variable);
    if (value === undefined || value === "") continue;
    if (flag.changed) {
      // DIVERGES: etcd's etcdctl rejects a variable and a flag together even if their values are equal.
      if (flag.hasValue(value)) continue;
      logVariable("fatal", variable, SHADOWED);
      // The line above is all that etcd prints. The message is for commands that report their failure as JSON.
      const exit = new CommandExit(ExitCode.Error, undefined);
      exit.message = `--${name} conflicts with ${variable}: drop the flag, or unset the variable`;
      throw exit;
    }
    const refusal = flags.set(name, value);
    if (refusal !== undefined && name === "endpoints") throw badArgs(`${variable}: ${refusal}`);
    if (refusal !== undefined && flag.spec.kind === "bool") flags.set(name, "false");
    if (refusal !== undefined) writeError(`Hint: ${variable} is invalid, so --${name} is ${shownValue(flag)}.\n`);
  }
  warnOfUnknownVariables(invocation, globalFlags);
}

/** Warns of each ETCDCTL_ variable that has no effect. Only the global flags have variables. */
export function warnOfUnknownVariables({ command }: Invocation, globalFlags: FlagSet = command.inheritedFlags()): void {
  const known = new Set([...WATCH_VARIABLES, ROOT_PASSWORD_FILE]);
  // Scripts still select the API, as older releases required. Only version 3 exists.
  if (["3", ""].includes(process.env.ETCDCTL_API ?? "")) known.add("ETCDCTL_API");
  for (const { spec } of globalFlags.sorted()) known.add(environmentName("ETCDCTL", spec.name));
  for (const variable of Object.keys(process.env))
    if (variable.startsWith("ETCDCTL_") && !known.has(variable))
      logVariable("warn", variable, "unrecognized environment variable");
}

/**
 * An etcd-ts addition. Commands log in as root with the password in this file, unless `--user` is empty or names
 * another user.
 */
const ROOT_PASSWORD_FILE = "ETCDCTL_ROOT_PASSWORD_FILE";
const WATCH_VARIABLES = ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"];
const SHADOWED =
  "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))";

/** Logs a message about an environment variable in the format of etcd's etcdctl, which scripts may match. */
function logVariable(level: string, variable: string, msg: string): void {
  const ts = new Date(clock.wallNow()).toISOString();
  const line = { level, ts, caller: "flags/flag.go", msg, "environment-variable": variable };
  writeError(`${JSON.stringify(line)}\n`);
}

async function endpointsFromFlags(invocation: Invocation): Promise<readonly string[]> {
  const { flags } = invocation;
  const domain = flags.text("discovery-srv");
  if (domain !== "") {
    const { srvClients } = await import("../../../client/connection/srv-clients.ts");
    let found: readonly string[];
    try {
      found = (await srvClients(domain, flags.text("discovery-srv-name"))).endpoints;
    } catch (error) {
      throw new CommandExit(ExitCode.Error, (error as Error).message);
    }
    if (!flags.bool("insecure-discovery")) {
      for (const endpoint of found)
        if (endpoint.startsWith("http://")) writeError(`ignoring discovered insecure endpoint ${goQuote(endpoint)}\n`);
      found = found.filter((endpoint) => !endpoint.startsWith("http://"));
    }
    if (found.length > 0) return found;
    // DIVERGES: etcdctl sends the command to the default endpoint, which may belong to another cluster (ADR 0071).
    if (!flags.changed("endpoints"))
      throw new CommandExit(ExitCode.Error, `the SRV records of ${domain} name no usable endpoint`);
  }
  return listedEndpoints(invocation);
}

/**
 * Returns the items of --endpoints. If all items are empty, the list is returned unchanged, so that the command fails
 * with etcd's exit code.
 */
export function listedEndpoints({ flags }: Invocation): readonly string[] {
  const endpoints = splitUrlList(flags.list("endpoints")).map(bareEndpoint);
  return endpoints.length > 0 ? endpoints : flags.list("endpoints");
}

function secureFlags(invocation: Invocation): SecureFlags {
  const { flags } = invocation;
  for (const name of ["cert", "key", "cacert"])
    if (flags.text(name) === "" && flags.changed(name)) throw badArgs(`empty string is passed to --${name} option`);
  return {
    cert: flags.text("cert"),
    key: flags.text("key"),
    cacert: flags.text("cacert"),
    serverName: flags.bool("insecure-discovery") ? "" : flags.text("discovery-srv"),
    insecureTransport: flags.bool("insecure-transport"),
    insecureSkipVerify: flags.bool("insecure-skip-tls-verify"),
  };
}

/** True if any flag calls for TLS. Otherwise the TLS modules are not loaded. */
export function usesTls(flags: SecureFlags): boolean {
  const { cert, key, cacert, serverName, insecureTransport, insecureSkipVerify } = flags;
  return cert !== "" || key !== "" || cacert !== "" || serverName !== "" || !insecureTransport || insecureSkipVerify;
}

interface AuthFlags {
  readonly username: string;
  readonly password: string;
  readonly token: string;
}

async function authFromFlags(invocation: Invocation): Promise<AuthFlags> {
  const { flags } = invocation;
  const token = flags.text("auth-jwt-token");
  if (token !== "") return { ...login("", ""), token };
  const path = environmentVariable(ROOT_PASSWORD_FILE);
  if (path && flags.text("password") === "" && (!flags.changed("user") || flags.text("user") === "root")) {
    const { readPasswordFile } = await import("../../../base/io/node/password-file.ts");
    const password = readPasswordFile(path, (reason) => badArgs(`${ROOT_PASSWORD_FILE}: ${reason}`));
    return login("root", password);
  }
  return userAndPassword(flags.text("user"), flags.text("password"), "Password: ");
}

/** Returns the credentials. The password comes from its own flag, from `name:password`, or from a prompt. */
export async function userAndPassword(user: string, password: string, prompt: string): Promise<AuthFlags> {
  if (user === "") return login("", "");
  if (password !== "") return login(user, password);
  const colon = user.indexOf(":");
  if (colon >= 0) return login(user.slice(0, colon), user.slice(colon + 1));
  return login(user, await askPassword(prompt));
}

function login(username: string, password: string): AuthFlags {
  return { username, password, token: "" };
}
