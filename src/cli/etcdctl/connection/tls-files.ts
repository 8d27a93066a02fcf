/** Builds etcdctl's TLS options from --cert, --key and --cacert. */
import type { DialTls } from "../../../wire/socket/second-opinion.ts";
import { type ClientTlsFlags, clientTls } from "../../../wire/tls/client-tls.ts";
import { TlsSettingsError } from "../../../wire/tls/tls-settings.ts";
import { CommandExit, ExitCode } from "../../cobra/program.ts";

export interface SecureFlags extends ClientTlsFlags {
  readonly insecureTransport: boolean;
}

/** Throws {@link CommandExit} if a file is missing or invalid, or the certificate and key do not match. */
export function tlsFromFlags(flags: SecureFlags): DialTls {
  try {
    return clientTls(flags, { wallNow: Date.now });
  } catch (error) {
    throw error instanceof TlsSettingsError ? new CommandExit(ExitCode.BadArgs, error.message) : error;
  }
}

/** Cached because loading the system's CAs takes tens of milliseconds. As in Go, a process does it once. */
let withoutFlags: DialTls | undefined;

/** Returns the default TLS options, for an endpoint whose scheme requires TLS when no TLS flag is set. */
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
