/** TLS from the flags --cert, --key, --cacert. */
import type { DialTls } from "../../../net/transport/socket/second-opinion.ts";
import { type ClientTlsFlags, clientTls } from "../../../tls/client-tls.ts";
import { TlsSettingsError } from "../../../tls/tls-settings.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";

export interface SecureFlags extends ClientTlsFlags {
  readonly insecureTransport: boolean;
}

/** Throws {@link CommandExit} when files are missing or do not fit. */
export function tlsFromFlags(flags: SecureFlags): DialTls {
  try {
    return clientTls(flags, { wallNow: Date.now });
  } catch (error) {
    throw error instanceof TlsSettingsError ? new CommandExit(ExitCode.BadArgs, error.message) : error;
  }
}

/** Reading the machine's authorities takes tens of milliseconds. As in Go, a process does it once. */
let withoutFlags: DialTls | undefined;

/** For an endpoint whose scheme asks for TLS, when no flag does. */
export function tlsWithoutFlags(): DialTls {
  withoutFlags ??= tlsFromFlags({
    cert: "",
    key: "",
    cacert: "",
    serverName: "",
    insecureTransport: false,
    insecureSkipVerify: false,
  });
  return withoutFlags;
}
