/**
 * Finds the problem for the last log line of a member that fails. Most errors carry theirs. Those of the system, of TLS
 * files and of Raft are thrown where the member's flags are unknown, and get theirs here. `next-step.ts` has the
 * remedies for damaged data and for a removal.
 * DIVERGES: etcd ends with "discovery failed" after nearly every failed start. Our line follows that one.
 */

import { join, resolve } from "node:path";
import { FileError } from "../../base/io/file-system.ts";
import { codeOf, NoInodesError } from "../../base/io/node/file-error.ts";
import { type Problem, problem, problemOf, withLead } from "../../base/remedy/problem.ts";
import { recoverCluster, replaceMember } from "../../base/remedy/procedures.ts";
import { changing, reading } from "../../base/text/printed-command.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { StaleLeaderLogError } from "../../etcd/raft/lost-entries-error.ts";
import { ListenError } from "../../start/listeners/listeners.ts";
import { selfSignedDirectory } from "../../wire/tls/self-signed.ts";
import { TlsSettingsError } from "../../wire/tls/tls-settings.ts";
import { TlsFileError } from "../../wire/tls/watched-files.ts";
import { diskAdvice, listenAdvice } from "./system-advice.ts";

/** Returns undefined for an unrecognized failure, and for an error that has its next step in its message. */
export function failureAdvice(error: unknown, config: ServerConfig): Problem | undefined {
  const attached = problemOf(error);
  if (attached !== undefined) return attached;
  if (error instanceof ListenError) return listenAdvice(error, config);
  if (error instanceof StaleLeaderLogError) return staleLeaderAdvice(error);
  if (error instanceof TlsFileError) return tlsAdvice(error, config);
  if (error instanceof TlsSettingsError)
    return problem(
      "the TLS settings are incomplete or conflict",
      "Correct the settings in the error. An https client URL needs --cert-file and --key-file, and an https peer URL --peer-cert-file and --peer-key-file.",
    );
  for (let cause = error; cause instanceof Error; cause = cause.cause)
    if (cause instanceof FileError) {
      const isWal = config.walDir !== "" && !`${cause.path}/`.startsWith(config.dataDir.replace(/\/*$/, "/"));
      const place = isWal ? { flag: "--wal-dir", path: config.walDir } : { flag: "--data-dir", path: config.dataDir };
      return limitAdvice(cause, place) ?? diskAdvice(cause.code, place);
    }
  return undefined;
}

function tlsAdvice(error: TlsFileError, { clientTls, peerTls, dataDir }: ServerConfig): Problem {
  const code = codeOf(error.cause);
  const isBadContent = code === "" || code.startsWith("ERR_");
  const generated = (["client", "peer"] as const)
    .map((kind) => selfSignedDirectory(dataDir, kind))
    .find((directory) => error.paths.some((path) => path.startsWith(directory)));
  if (generated !== undefined)
    return isBadContent
      ? problem(
          "the certificate that the member has generated is damaged",
          "Delete its key, so that the next start generates a new key and certificate:",
          changing`rm ${join(generated, "key.pem")}`,
        )
      : diskAdvice(code, { flag: "--data-dir", path: dataDir });
  const flags = Object.entries({ "--": clientTls, "--peer-": peerTls })
    .flatMap(([prefix, files]) => [
      { flag: `${prefix}cert-file`, path: files.certFile },
      { flag: `${prefix}key-file`, path: files.keyFile },
      { flag: `${prefix}client-cert-file`, path: files.clientCertFile },
      { flag: `${prefix}client-key-file`, path: files.clientKeyFile },
      { flag: `${prefix}trusted-ca-file`, path: files.trustedCaFile },
    ])
    .flatMap(({ flag, path }) => (path !== "" && error.paths.includes(path) ? flag : []));
  const need = isBadContent
    ? "the files must be in PEM format, and a key must belong to its certificate and have no passphrase"
    : "the path must exist, and the member's user must have access to it";
  return problem("a TLS file cannot be used", `Check ${flags.join(", ") || "the file in the error"}: ${need}.`);
}

/**
 * Advice for a member that was elected leader although its Raft log lacks committed entries that a follower has. This
 * happens when the member's data was emptied, rolled back or restored. The leader and the follower may each hold writes
 * that the other lacks, so the operator must choose.
 */
function staleLeaderAdvice({ followerId }: StaleLeaderLogError): Problem {
  const member = { name: "" };
  return {
    summary: "the member has lost committed log entries",
    remedy: [
      { text: `This member was emptied, rolled back or restored, and member ${followerId} was not.` },
      ...withLead(
        "To keep that member's data and drop the writes made without it,",
        recoverCluster({ member, isChosen: true }),
      ),
      ...withLead(
        "To keep this member's data instead, stop that member, start this one again, and replace that member.",
        replaceMember(member, {}),
      ),
    ],
  };
}

/**
 * Advice for a healthy file system that lacks a feature, or has reached a limit other than free space. Returns
 * undefined for other errors. `path` is the directory that `flag` names.
 */
function limitAdvice(error: FileError, { flag, path }: Record<"flag" | "path", string>): Problem | undefined {
  const { code, operation } = error;
  const move = `move the member's files to a local file system such as ext4 or XFS, and set ${flag} to it`;
  if (error instanceof NoInodesError)
    return {
      summary: "the file system has no free inodes",
      remedy: [
        { text: "Show the inodes of its volume:", command: reading`df -i ${resolve(path)}` },
        {
          text: "Delete other programs' files on that volume, or enlarge it, and start again. Delete none of the member's files.",
        },
      ],
    };
  if (code === "EFBIG")
    return problem(
      "a file has reached the limit on its size",
      `Lift the limit of the process with \`ulimit -f unlimited\`, or with LimitFSIZE in the systemd unit. If it has none, the limit is the file system's: ${move}.`,
    );
  if (operation === "lock" && /^(ENOLCK|ENOSYS|ENOTSUP|EOPNOTSUPP)$/.test(code))
    return problem(
      "the file system does not grant file locks",
      `On NFS, check the lock service and the mount's options. Otherwise ${move}.`,
    );
  // Permissions are checked when a file is opened. On SMB, a later refusal usually comes from another process's lock.
  if (code === "EACCES" && (operation === "read" || operation === "write"))
    return problem(
      "the file system denies access to an open file, as SMB does if another process has locked it",
      `Stop the other process that uses ${path}, which may run on another machine. If there is none, check the share's credentials.`,
    );
  if (code === "ENOTSUP" || code === "ENOSYS" || (code === "EINVAL" && operation === "datasync"))
    return problem(`the file system does not support the operation ${operation}`, `It cannot hold a member: ${move}.`);
  if (code === "EXDEV")
    return problem(
      "a file cannot be renamed from one file system to another",
      `Keep everything below ${path} on one volume. For a WAL on a disk of its own, use --wal-dir.`,
    );
  return undefined;
}
