/** Exit codes of etcd's command-line tools. */
export const ExitCode = {
  Success: 0,
  Error: 1,
  BadConnection: 2,
  /** The exit code of a Go panic, used where etcd's tools would panic. */
  Crash: 2,
  InvalidInput: 3,
  BadFeature: 4,
  ServerError: 4,
  Interrupted: 5,
  ClusterNotHealthy: 5,
  IO: 6,
  BadArgs: 128,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];
