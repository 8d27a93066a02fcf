/**
 * The logger that raft writes to. Messages use the wording of etcd-io/raft, with IDs in hexadecimal. No message is
 * built on the per-batch paths of a healthy group. Any structured logger with these four methods can be passed
 * directly.
 */
export interface RaftLogger {
  debug(message: string): void;
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
}

/** A logger that discards all messages. */
export const SILENT_RAFT_LOGGER: RaftLogger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};
