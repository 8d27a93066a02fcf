/**
 * Finds the cause and the next step for the last log line of a member that fails. Advice for damaged data is in
 * `next-step.ts`.
 * DIVERGES: etcd ends with "discovery failed" after nearly every failed start. Our line follows that one.
 */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { FileError } from "../../base/io/file-system.ts";
import { codeOf, NoInodesError } from "../../base/io/node/file-error.ts";
import { changing, inlineCommand, reading } from "../../base/text/printed-command.ts";
import { shellQuote } from "../../base/text/shell-quote.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { MemberRemovedError } from "../../etcd/member/peer/peer-error.ts";
import { StaleLeaderLogError } from "../../etcd/raft/lost-entries-error.ts";
import { ListenError } from "../../start/listeners/listeners.ts";
import { memberPaths, moveCommand } from "../../start/move-advice.ts";
import { RecordedRemovalError } from "../../start/refusal.ts";
import { selfSignedDirectory } from "../../wire/tls/self-signed.ts";
import { TlsSettingsError } from "../../wire/tls/tls-settings.ts";
import { TlsFileError } from "../../wire/tls/watched-files.ts";
import { type Advice, diskAdvice, listenAdvice } from "./system-advice.ts";

const JOIN = "--join=CLIENT_URL_OF_ANOTHER_MEMBER";

/** Returns undefined for an unrecognized failure. Join and backup errors carry their next step in their own message. */
export function failureAdvice(error: unknown, config: ServerConfig): Advice | undefined {
  if (error instanceof ListenError) return listenAdvice(error, config);
  if (error instanceof Error && error.cause instanceof TlsSettingsError && error.message.startsWith("cannot join: "))
    return {
      cause: "a TLS file for the join cannot be used",
      step: "check --join-cert, --join-key and --join-cacert: each file must exist, the member's user must have access to it, and the key must belong to the certificate",
    };
  if (error instanceof MemberRemovedError || error instanceof RecordedRemovalError)
    return { cause: "the member was removed from its cluster", step: removalStep(config) };
  if (error instanceof StaleLeaderLogError) return staleLeaderAdvice(error);
  const known = refusals(config).find(({ text }) => text.test(reasonOf(error)));
  if (known !== undefined) return known;
  if (error instanceof TlsFileError || error instanceof TlsSettingsError) return tlsAdvice(error, config);
  for (let cause = error; cause instanceof Error; cause = cause.cause)
    if (cause instanceof FileError) {
      const isWal = config.walDir !== "" && !`${cause.path}/`.startsWith(config.dataDir.replace(/\/*$/, "/"));
      const place = isWal ? { flag: "--wal-dir", path: config.walDir } : { flag: "--data-dir", path: config.dataDir };
      return limitAdvice(cause, place) ?? diskAdvice(cause.code, place);
    }
  return undefined;
}

export function removalStep(config: ServerConfig): string {
  return (
    `to add it again, first add \`${JOIN}\` to its flags: without that, an empty member may found a second cluster. ` +
    `Then run ${moveCommands(config, "removed")}, and start it`
  );
}

function moveCommands(config: ServerConfig, suffix: string): string {
  return memberPaths(config)
    .map((path) => moveCommand(path, suffix, existsSync))
    .join(" and ");
}

function tlsAdvice(error: Error, { clientTls, peerTls, dataDir }: ServerConfig): Advice {
  if (error instanceof TlsSettingsError)
    return {
      cause: "the TLS settings are incomplete or conflict",
      step: "correct the settings in the error. An https client URL needs --cert-file and --key-file, and an https peer URL --peer-cert-file and --peer-key-file",
    };
  const code = codeOf(error.cause);
  const isBadContent = code === "" || code.startsWith("ERR_");
  const generated = (["client", "peer"] as const)
    .map((kind) => selfSignedDirectory(dataDir, kind))
    .find((directory) => error.message.includes(directory));
  if (generated !== undefined)
    return isBadContent
      ? {
          cause: "the certificate that the member has generated is damaged",
          step: `run ${inlineCommand(changing`rm ${join(generated, "key.pem")}`)} and start again, which generates a new key and certificate`,
        }
      : diskAdvice(code, { flag: "--data-dir", path: dataDir });
  const flags = Object.entries({ "--": clientTls, "--peer-": peerTls })
    .flatMap(([prefix, files]) => [
      { flag: `${prefix}cert-file`, path: files.certFile },
      { flag: `${prefix}key-file`, path: files.keyFile },
      { flag: `${prefix}client-cert-file`, path: files.clientCertFile },
      { flag: `${prefix}client-key-file`, path: files.clientKeyFile },
      { flag: `${prefix}trusted-ca-file`, path: files.trustedCaFile },
    ])
    .flatMap(({ flag, path }) => (path !== "" && error.message.includes(path) ? flag : []));
  const need = isBadContent
    ? "the files must be in PEM format, and a key must belong to its certificate and have no passphrase"
    : "the path must exist, and the member's user must have access to it";
  return { cause: "a TLS file cannot be used", step: `check ${flags.join(", ") || "the file in the error"}: ${need}` };
}

/**
 * Advice for a member that was elected leader although its Raft log lacks committed entries that a follower has. This
 * happens when the member's data was emptied, rolled back or restored. The leader and the follower may each hold writes
 * that the other lacks, so the operator must choose.
 */
function staleLeaderAdvice({ followerId }: StaleLeaderLogError): Advice {
  const recover = inlineCommand(reading`etcdutl recover DATA_DIR --member=NAME --data-dir=DATA_DIR`);
  return {
    cause: "the member has lost committed log entries",
    step:
      `this member was emptied, rolled back or restored, and member ${followerId} was not. ` +
      `To keep that member's data and drop the writes made without it, stop all members and run on its machine ${recover}. ` +
      "To keep this member's data instead, stop that member, start this one again, and start that member on an empty " +
      `data directory with \`${JOIN} --join-replace\``,
  };
}

/**
 * Startup errors that can be told apart only by their messages, most of which are etcd's. A match affects only the
 * advice.
 */
function refusals(config: ServerConfig): (Advice & { readonly text: RegExp })[] {
  const own = urlTexts(config.advertisePeerUrls)
    .map((url) => `${config.name}=${url}`)
    .join(",");
  return [
    {
      text: /locked by another process/,
      cause: "another process uses the data directory",
      step: `stop the member or etcdutl that uses it, or give this member its own --data-dir and --wal-dir. ${inlineCommand(reading`lsof ${resolve(dataDir(config.dataDir, config.walDir).db)}`)} shows the process`,
    },
    {
      text: /has already been bootstrapped/,
      cause: "the member has run before, but its data directory is empty",
      step: `mount its volume, or correct --data-dir. If its data is lost, start it with \`${JOIN} --join-replace\``,
    },
    {
      text: config.discoverySrv === "" ? /discovery cluster/ : /initial cluster/,
      cause: "discovery failed",
      step: "check the --discovery-* flags, and that the service or the SRV records list each member's peer URL once",
    },
    {
      text: /^(couldn't find local name|--initial-(cluster|advertise-peer-urls) has|failed to resolve|error setting up initial cluster|initial cluster .* duplicate url)/,
      cause: "--initial-cluster is wrong for this member",
      step: `list each member in --initial-cluster as NAME=PEER_URL with a URL of its own, and this one as \`${shellQuote(own)}\`. If that is not its name and URL, correct --name and --initial-advertise-peer-urls`,
    },
    {
      text: /^cannot fetch cluster info/,
      cause: "no other member in --initial-cluster responds",
      step: "start the others, and check their peer URLs, the firewall and the peer TLS flags. Only if the cluster does not exist yet, use `--initial-cluster-state=new`",
    },
    {
      text: /^error validating peerURLs/,
      cause: "--initial-cluster differs from the cluster's member list",
      step: `start it with \`${JOIN}\`, which adds it and needs no --initial-cluster. Or use the flags that \`etcdctl member add\` printed`,
    },
    {
      text: /^incompatible with current running cluster/,
      cause: "the cluster's version is incompatible or unknown",
      step: "check with `etcdctl endpoint status --cluster -w table` that the others have a leader, and upgrade older ones one minor version at a time",
    },
    {
      text: /found data inconsistency with peers/,
      cause: "the member's data differs from its peers'",
      step: `if \`etcdctl doctor\` finds that the others agree and have a quorum, run ${moveCommands(config, "damaged")}, and start it with \`${JOIN} --join-replace\``,
    },
    {
      text: /^detected disallowed custom content in v2store/,
      cause: "the data directory has keys of the v2 API",
      step: "start the previous etcd on it with --enable-v2, copy the keys that you need to v3, and delete them. To drop them instead, add `--v2-deprecation=write-only-drop-data`",
    },
    {
      text: /^auth: invalid auth/,
      cause: "--auth-token is invalid",
      step: "use `--auth-token=simple`, or `--auth-token=jwt,sign-method=RS256,priv-key=KEY_FILE` with a readable PEM key",
    },
    {
      text: /^selfSignedCertValidity is invalid/,
      cause: "--self-signed-cert-validity is invalid",
      step: "give a number of years, such as `--self-signed-cert-validity=1`",
    },
    {
      text: /^error parsing CompactionRetention/,
      cause: "--auto-compaction-retention is invalid",
      step: "give a duration such as `--auto-compaction-retention=1h`, or a number of revisions with --auto-compaction-mode=revision",
    },
    {
      text: /^cannot open the audit log/,
      cause: "the audit log cannot be opened",
      step: "set --audit-log-path to a file in a directory that the member's user can write to",
    },
    {
      text: /^cannot start the backup|--backup-url(:| cannot be checked)/,
      cause: "the backup archive cannot be used",
      step: "check --backup-url, its credentials and the other --backup-* flags. `etcdutl backup list BACKUP_URL` tries the archive",
    },
  ];
}

/**
 * Advice for a healthy file system that lacks a feature, or has reached a limit other than free space. Returns
 * undefined for other errors. `path` is the directory that `flag` names.
 */
function limitAdvice(error: FileError, { flag, path }: Record<"flag" | "path", string>): Advice | undefined {
  const { code, operation } = error;
  const move = `move the member's files to a local file system such as ext4 or XFS, and set ${flag} to it`;
  if (error instanceof NoInodesError)
    return {
      cause: "the file system has no free inodes",
      step: `delete other programs' files on that volume, or enlarge it, and start again. ${inlineCommand(reading`df -i ${resolve(path)}`)} shows its inodes. Delete none of the member's files`,
    };
  if (code === "EFBIG")
    return {
      cause: "a file has reached the limit on its size",
      step: `lift the limit of the process with \`ulimit -f unlimited\`, or with LimitFSIZE in the systemd unit. If it has none, the limit is the file system's: ${move}`,
    };
  if (operation === "lock" && /^(ENOLCK|ENOSYS|ENOTSUP|EOPNOTSUPP)$/.test(code))
    return {
      cause: "the file system does not grant file locks",
      step: `${move}. On NFS, check the lock service and the mount's options`,
    };
  // Permissions are checked when a file is opened. On SMB, a later refusal usually comes from another process's lock.
  if (code === "EACCES" && (operation === "read" || operation === "write"))
    return {
      cause: "the file system denies access to an open file, as SMB does if another process has locked it",
      step: `stop the other process that uses ${path}, which may run on another machine. If there is none, check the share's credentials`,
    };
  if (code === "ENOTSUP" || code === "ENOSYS" || (code === "EINVAL" && operation === "datasync"))
    return { cause: `the file system does not support the operation ${operation}`, step: move };
  if (code === "EXDEV")
    return {
      cause: "a file cannot be renamed from one file system to another",
      step: `keep everything below ${path} on one volume. For a WAL on a disk of its own, use --wal-dir`,
    };
  return undefined;
}
