/** Logs the steps that the operator still has to take after `snapshot restore`. */
import { resolve } from "node:path";
import { shellCommand } from "../../base/text/shell-quote.ts";
import type { Logger } from "../../io/logger.ts";
import type { RestoreOptions } from "./snapshot-restore.ts";

export const DEFAULT_PEER_URL = "http://localhost:2380";

export function warnOfDefaultPeerUrl(logger: Logger, peerURLs: readonly string[]): void {
  if (peerURLs.includes(DEFAULT_PEER_URL))
    logger.warn(
      `the peer URL is ${DEFAULT_PEER_URL}; before you add members, set it with \`etcdctl member update\`. ` +
        "A restore with --member keeps the source's names and peer URLs",
    );
}

export function logRestoreAdvice(logger: Logger, options: RestoreOptions): void {
  const { name, dataDir, walDir, peerURLs, initialCluster } = options;
  if (options.revisionBump === 0)
    logger.warn(
      "the revision goes back to that of the snapshot, so clients that watch (Kubernetes) keep stale caches. " +
        "Restart them, or restore with --bump-revision=1000000000 --mark-compacted",
    );
  if (initialCluster.split(",").some((entry) => !entry.startsWith(`${name}=`)))
    logger.info("restore the same snapshot for each member of --initial-cluster; writes need a majority of them");
  else warnOfDefaultPeerUrl(logger, peerURLs);
  const flags = [`--name=${name}`, `--data-dir=${resolve(dataDir)}`];
  if (walDir !== "") flags.push(`--wal-dir=${resolve(walDir)}`);
  logger.info(`start etcd with ${shellCommand(flags)}`);
}
