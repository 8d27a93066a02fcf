/**
 * Implements --auto-tls and --peer-auto-tls (etcd client/pkg/transport, SelfCert). A self-signed ECDSA P-521
 * certificate for the hosts of the listen URLs is generated once, and kept in `<data
 * dir>/fixtures/{client,peer}/{cert,key}.pem`. To get a new certificate, remove these files.
 */
import { mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { GoUrl } from "../../base/go/go-url.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { fileErrorText } from "../../base/io/node/file-error.ts";
import { mkdirForService, touchForService } from "../../base/io/node/service-owner.ts";
import type { Random } from "../../base/io/random.ts";
import { problem } from "../../base/remedy/problem.ts";
import { buildCertificate } from "./certificate-builder.ts";
import { newEcKey } from "./ec-key.ts";
import { pemText } from "./pem-blocks.ts";
import { TlsFileError } from "./watched-files.ts";

const YEAR_MS = 365 * 24 * 3600 * 1000;

export interface SelfSignedOptions {
  readonly directory: string;
  readonly urls: readonly GoUrl[];
  readonly validityYears: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface CertificatePaths {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Returns the absolute path of the directory in which a member keeps its generated certificate and key. */
export function selfSignedDirectory(dataDir: string, kind: "client" | "peer"): string {
  return resolve(dataDir, "fixtures", kind);
}

/**
 * Returns the paths of the certificate and the key, generating both if one is missing or empty. Throws TlsFileError.
 * DIVERGES: etcd does not start with an empty file, which a power failure after its first start can leave.
 */
export function selfSignedCertificate(options: SelfSignedOptions): CertificatePaths {
  const { logger } = options;
  if (options.validityYears <= 0) {
    const error = "selfSignedCertValidity is invalid,it should be greater than 0";
    logger.warn("cannot generate cert", { error });
    throw new TlsFileError(error, [], {
      problem: problem(
        "--self-signed-cert-validity is invalid",
        "Give a number of years, such as `--self-signed-cert-validity=1`.",
      ),
    });
  }
  const certFile = resolve(join(options.directory, "cert.pem"));
  const keyFile = resolve(join(options.directory, "key.pem"));
  const paths = { certFile, keyFile };
  if (hasContent(certFile) && hasContent(keyFile)) return paths;

  const now = options.clock.wallNow();
  const notAfterMs = now + options.validityYears * YEAR_MS;
  logger.warn("automatically generate certificates", {
    "certificate-validity-bound-not-after": new Date(notAfterMs).toISOString(),
  });
  const key = newEcKey("secp521r1");
  const name = { organization: "etcd" };
  const certificate = buildCertificate({
    serial: options.random.bytes(16),
    subject: name,
    issuer: name,
    notBeforeMs: now,
    notAfterMs,
    hosts: [...new Set(options.urls.map(hostOf).filter((host) => host !== ""))],
    isAuthority: true,
    serverAuth: true,
    clientAuth: false,
    key,
    issuerKey: key,
  });
  try {
    mkdirForService(options.directory, 0o700);
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
    // If both files exist they are reused, and a broken pair would fail every later start. So the key is written last,
    // synced, and renamed into place.
    rmSync(keyFile, { force: true });
    touchForService(certFile, 0o666);
    touchForService(`${keyFile}.tmp`, 0o600);
    writeFileSync(certFile, pemText("CERTIFICATE", certificate), { flush: true });
    logger.info("created cert file", { path: certFile });
    writeFileSync(`${keyFile}.tmp`, key.export({ type: "sec1", format: "pem" }), { mode: 0o600, flush: true });
    renameSync(`${keyFile}.tmp`, keyFile);
    logger.info("created key file", { path: keyFile });
  } catch (cause) {
    throw new TlsFileError(`cannot write ${options.directory}: ${fileErrorText(cause)}`, [options.directory], {
      cause,
    });
  }
  return paths;
}

/**
 * Returns a URL's host for the certificate. Clients of a Unix socket named `host:port` expect that host; any other Unix
 * socket has none.
 */
function hostOf({ scheme, hostname, port }: GoUrl): string {
  return (scheme === "unix" || scheme === "unixs") && port === "" ? "" : hostname;
}

function hasContent(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0;
}
