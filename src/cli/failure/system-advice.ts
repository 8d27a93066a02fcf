/** Advice for operating system errors: an address that cannot be bound, or a directory that cannot be used. */

import { readdirSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { codeOf } from "../../base/io/node/file-error.ts";
import { systemPath } from "../../base/io/node/system-path.ts";
import { type Problem, problem, type Step, withLead } from "../../base/remedy/problem.ts";
import { replaceMember } from "../../base/remedy/procedures.ts";
import { changing, type PrintedCommand, reading } from "../../base/text/printed-command.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { type ListenError, TOO_FEW_DESCRIPTORS } from "../../start/listeners/listeners.ts";
import { listenOverlaps } from "../config/address-warnings.ts";

export function listenAdvice({ url, cause }: ListenError, config: ServerConfig): Problem {
  const flags = Object.entries({
    "--listen-peer-urls": config.listenPeerUrls,
    "--listen-client-urls": config.listenClientUrls,
    "--listen-client-http-urls": config.listenClientHttpUrls,
    "--listen-metrics-urls": config.listenMetricsUrls,
  }).flatMap(([flag, urls]) => (urls.some(({ host, path }) => host === url?.host && path === url.path) ? flag : []));
  const flag = flags.join(" and ") || "the --listen-* flags";
  const advice = (text: string, command?: PrintedCommand): Problem =>
    problem("the member cannot listen on its address", text, command);
  const overlap = listenOverlaps(config, (option) => `--${option}`).find(({ port }) => port === url?.port);
  if (flags.length <= 1 && overlap !== undefined && codeOf(cause) === "EADDRINUSE")
    return problem("the member's own listen URLs overlap", overlap.message);
  if (flags.length > 1) return advice(`Give ${flag} different addresses.`);
  if (url?.scheme.startsWith("unix"))
    return advice(`Set ${flag} to a path of at most 103 bytes, in a directory that exists and is writable.`);
  switch (codeOf(cause)) {
    case "EADDRINUSE": {
      const filter = `sport = :${url?.port}`;
      return advice(`Use another port in ${flag}, or stop the process that this shows:`, reading`ss -ltnp ${filter}`);
    }
    case "EACCES":
      return advice(`Use a port above 1023 in ${flag}, or grant CAP_NET_BIND_SERVICE.`);
    default:
      return advice(
        `Use a valid port and an address of this machine in ${flag}: \`ip address\` lists them. The address of a NAT or load balancer belongs only in the advertised URLs.`,
      );
  }
}

/**
 * Returns advice for a file system error. `code` is an errno name. `path` is the directory that `flag` names, which may
 * not exist yet.
 */
export function diskAdvice(code: string, { flag, path }: { readonly flag: string; readonly path: string }): Problem {
  switch (code) {
    case "EACCES":
    case "EPERM": {
      const owner = String(process.getuid?.() ?? "USER");
      // A new WAL directory is created under a temporary name and then renamed, so its parent must be writable too.
      const parent = flag === "--wal-dir" ? [{ text: `A first start also writes to ${dirname(path)}.` }] : [];
      return {
        summary: "the member has no permission for its files",
        remedy: [permissionStep({ flag, path: resolve(path), owner, entries: entriesOf(path) }), ...parent],
      };
    }
    case "ENOSPC":
    case "EDQUOT":
      return problem(
        "the disk is full",
        `Free space or inodes on the volume of ${path}, or enlarge it or its quota, and start again. Delete none of the member's files.`,
      );
    case "EROFS":
      return problem(
        "the file system is read-only",
        `Mount the volume of ${path} read-write, or correct ${flag}. \`dmesg\` shows whether a disk error made it read-only.`,
      );
    case "EMFILE":
    case "ENFILE":
      return TOO_FEW_DESCRIPTORS;
    case "EBUSY":
    case "EEXIST":
    case "EISDIR":
    case "ELOOP":
    case "ENAMETOOLONG":
    case "ENOENT":
    case "ENOTDIR":
      return problem(
        `${flag} is not a usable directory`,
        `Check the path in the error, and set ${flag} to a directory inside a mounted volume.`,
      );
    default:
      return {
        summary: "a disk operation failed",
        remedy: [
          { text: `Look for errors of the volume of ${path} with \`dmesg\`, fix it and start again.` },
          ...withLead("If it is lost and the others have a quorum,", replaceMember({ name: "" }, {})),
        ],
      };
  }
}

/** Matches the names that a member creates in its data directory or WAL directory. */
const OWN_ENTRY = /^(member|fixtures|bootstrap\.json|restore\.unfinished|\d\.tmp|[0-9a-f]{16}-[0-9a-f]{16}\.wal)(\.|$)/;

interface Directory {
  readonly flag: string;
  readonly path: string;
  readonly owner: string;
  /** The names in the directory; undefined if it cannot be listed. */
  readonly entries: readonly string[] | undefined;
}

/** Lists a directory. Returns [] if it does not exist, and undefined if it cannot be listed. */
function entriesOf(path: string): string[] | undefined {
  try {
    return readdirSync(systemPath(path));
  } catch (error) {
    return codeOf(error) === "ENOENT" ? [] : undefined;
  }
}

/**
 * Returns advice on making the member's user the owner of its directory. If the directory is shared, the advice leaves
 * other programs' files with their owners.
 */
export function permissionStep({ flag, path, owner, entries }: Directory): Step {
  const chown = changing`chown ${owner} ${path}`;
  if (entries === undefined)
    return {
      text: `Run it as their owner. Or, if ${path} is this member's alone, run this as root, and start again for the next step:`,
      command: chown,
    };
  const own = entries.filter((name) => OWN_ENTRY.test(name));
  if (entries.every((name) => own.includes(name) || name === "lost+found"))
    return {
      text: "Run it as their owner, or run this as root:",
      command: changing`mkdir -p ${path}`,
      andThen: [changing`chown -R ${owner} ${path}`],
    };
  if (own.length === 0)
    return { text: `Set ${flag} to a directory of its own: ${path} holds other files and none of a member.` };
  return {
    text: "Run it as their owner, or run this as root, which leaves the other files in the directory alone:",
    command: chown,
    andThen: [changing`chown -R ${owner} ${own.map((name) => `${path}/${name}`)}`],
  };
}
