/** Commands in a member's log. They carry the endpoint and the credentials, so that they work when pasted. */
import type { MemberConfig } from "../../config/member-config.ts";

/** The certificates that this member presents and trusts at the cluster's client URLs. Paths may be empty. */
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
 * The first words of an etcdctl command for an administrator on this machine. With a user, it asks for the password.
 * `needsLogin`: authentication is enabled, and the member's certificate is not known to have the root role.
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
 * As {@link etcdctlWords}, for this member itself. The --join-* files are another cluster's if it has a CA of its own.
 */
export function ownEtcdctlWords(config: MemberConfig, { needsLogin }: { readonly needsLogin: boolean }): string[] {
  const { trustedCaFile } = config.clientTls;
  const isOtherCa = trustedCaFile !== "" && config.joinCacert !== "" && config.joinCacert !== trustedCaFile;
  const own = isOtherCa ? { ...config, joinCacert: "", joinCert: "", joinKey: "" } : config;
  return etcdctlWords(own, { endpoint: config.advertiseClientUrls[0]!.text, needsLogin });
}
