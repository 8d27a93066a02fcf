/** For `--check-config`: loads the files that the settings refer to, as startup would, and collects the errors. */
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { isSecure } from "../../base/go/go-url.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { readErrorText } from "../../base/io/node/file-error.ts";
import { NodeRandom } from "../../base/io/node/random.ts";
import { readRootPassword } from "../../etcd/api/services/auth/required-auth.ts";
import { tokenOptionsRefusal } from "../../etcd/api/services/auth/token-check.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { OPTIONS, settingOf } from "../../etcd/member/config/options/option-table.ts";
import { readJoinPassword } from "../../start/join/grpc-cluster-admin.ts";
import { type ClientTlsFlags, clientTls } from "../../wire/tls/client-tls.ts";
import { revokedSerials } from "../../wire/tls/revocation-list.ts";
import { listenerTls } from "../../wire/tls/server-tls.ts";
import { tlsSettings } from "../../wire/tls/tls-settings.ts";

type ReadFile = (path: string) => Uint8Array;

const FILE_OPTION = /-file$|^(join|discovery)-(cacert|cert|key)$/;

export function fileErrors(config: ServerConfig, readFile: ReadFile): string[] {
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
