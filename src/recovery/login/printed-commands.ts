/**
 * Builds the etcdctl commands that a member suggests in its log messages. They include the endpoint and the
 * credentials, so that they work when pasted.
 */
import { resolve } from "node:path";
import { shellQuote } from "../../base/text/shell-quote.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";

const PLACEHOLDER = /^[A-Z_]+_FILE$/;

/** Returns the paths of the TLS files that this member uses to dial the cluster's client URLs. Paths may be empty. */
export function joinTlsFiles(config: MemberConfig): { cacert: string; cert: string; key: string } {
  const own = config.clientTls;
  const pairs = [
    { cert: config.joinCert, key: config.joinKey },
    { cert: own.clientCertFile, key: own.clientKeyFile },
  ];
  const pair = pairs.find(({ cert }) => cert !== "") ?? { cert: own.certFile, key: own.keyFile };
  return { cacert: config.joinCacert || own.trustedCaFile, ...pair };
}

/**
 * Returns `etcdctl` with the connection settings for an administrator on this machine. They are variables, because
 * etcdctl refuses a flag whose variable the shell has exported. Set `needsLogin` if authentication is enabled and the
 * member's certificate is not known to have the root role. This adds the user, so etcdctl prompts for the password.
 */
export function etcdctlWords(
  config: MemberConfig,
  { endpoint, needsLogin }: { readonly endpoint: string; readonly needsLogin: boolean },
): string[] {
  const settings = [`ENDPOINTS=${endpoint}`];
  if (/^(https|unixs):/.test(endpoint)) {
    for (const [name, path] of Object.entries(joinTlsFiles(config)))
      if (path !== "") settings.push(`${name.toUpperCase()}=${PLACEHOLDER.test(path) ? path : resolve(path)}`);
    if (config.joinInsecureSkipTlsVerify || config.clientTls.autoTls) settings.push("INSECURE_SKIP_TLS_VERIFY=true");
  }
  // An exported password may be another user's.
  if (needsLogin) settings.push(`USER=${config.joinUser || "root"}`, "PASSWORD=");
  const variables = settings.map((setting) => `ETCDCTL_${setting}`);
  // The shell takes a quoted word for a command, not an assignment.
  return [...(variables.every((word) => shellQuote(word) === word) ? [] : ["env"]), ...variables, "etcdctl"];
}

/**
 * Like {@link etcdctlWords}, with this member as the endpoint. If --join-cacert differs from the member's own CA file,
 * the --join-* files are for another cluster and are not used.
 */
export function ownEtcdctlWords(config: MemberConfig, { needsLogin }: { readonly needsLogin: boolean }): string[] {
  const { trustedCaFile } = config.clientTls;
  const isOtherCa = trustedCaFile !== "" && config.joinCacert !== "" && config.joinCacert !== trustedCaFile;
  const own = isOtherCa ? { ...config, joinCacert: "", joinCert: "", joinKey: "" } : config;
  return etcdctlWords(own, { endpoint: config.advertiseClientUrls[0]!.text, needsLogin });
}
