/**
 * Builds the etcdctl commands that a member suggests in its log messages. They include the endpoint and the
 * credentials, so that they work when pasted.
 */
import type { MemberConfig } from "../../config/member-config.ts";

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
 * Returns `etcdctl` with the connection flags for an administrator on this machine. Set `needsLogin` if authentication
 * is enabled and the member's certificate is not known to have the root role. This adds --user, so etcdctl prompts for
 * the password.
 */
export function etcdctlWords(
  config: MemberConfig,
  { endpoint, needsLogin }: { readonly endpoint: string; readonly needsLogin: boolean },
): string[] {
  const flags = [`--endpoints=${endpoint}`];
  if (/^(https|unixs):/.test(endpoint)) {
    for (const [flag, path] of Object.entries(joinTlsFiles(config))) if (path !== "") flags.push(`--${flag}=${path}`);
    if (config.joinInsecureSkipTlsVerify || config.clientTls.autoTls) flags.push("--insecure-skip-tls-verify");
  }
  if (needsLogin) flags.push(`--user=${config.joinUser || "root"}`);
  return ["etcdctl", ...flags];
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
