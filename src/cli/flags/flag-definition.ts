/** Maps flag names to environment variable names. */

/** The environment variable of a flag: `ETCD_DATA_DIR` for `data-dir`. */
export function environmentName(prefix: string, flag: string): string {
  return `${prefix}_${flag.toUpperCase().replaceAll("-", "_")}`;
}
