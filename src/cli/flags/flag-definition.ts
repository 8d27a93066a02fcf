/** How flags are named in the environment. */

/** The environment variable of a flag: `ETCD_DATA_DIR` for `data-dir`. */
export function environmentName(prefix: string, flag: string): string {
  return `${prefix}_${flag.toUpperCase().replaceAll("-", "_")}`;
}
