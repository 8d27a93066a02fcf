/** Logs the steps that the operator still has to take after `snapshot restore`. */
import { resolve } from "node:path";
import type { Logger } from "../../../base/io/logger.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { NewCluster } from "./restored-files.ts";

export const DEFAULT_PEER_URL = "http://localhost:2380";

/** Controllers remember deleted owners and later versions of objects, which no restore can make them forget. */
export const RESTART_CONTROLLERS: string =
  "Last, restart every kube-controller-manager and other controller that has run during the restore. " +
  "Otherwise they may ignore or delete restored objects.";

/** Every Kubernetes cluster has the namespace kube-system, under whatever prefix its API server uses. */
export function showsKubernetes(key: string): boolean {
  return key.startsWith("/registry/") || key.endsWith("/namespaces/kube-system");
}

export function warnOfDefaultPeerUrl(logger: Logger, peerURLs: readonly string[]): void {
  if (peerURLs.includes(DEFAULT_PEER_URL))
    logger.warn(
      `the peer URL is ${DEFAULT_PEER_URL}; before you add members, set it with \`etcdctl member update\`. ` +
        "A restore with --member keeps the source's names and peer URLs",
    );
}

export function logRestoreAdvice(
  logger: Logger,
  { dataDir, walDir }: { readonly dataDir: string; readonly walDir: string },
  {
    members,
    local: { name, peerURLs },
    revisionBump,
    isKubernetes,
  }: NewCluster & { readonly revisionBump: number; readonly isKubernetes: boolean },
): void {
  if (revisionBump === 0)
    logger.warn(
      "the revision goes back to that of the snapshot, so clients that watch (Kubernetes) keep stale caches. " +
        "Restart them, or restore without --bump-revision=0",
    );
  if (members.length > 1)
    logger.info(
      "restore the same snapshot for each member of --initial-cluster; writes need a majority of them" +
        (revisionBump === 0 ? "" : `. With etcd's own etcdutl, add --bump-revision=${revisionBump} --mark-compacted`),
    );
  else warnOfDefaultPeerUrl(logger, peerURLs);
  const flags = [`--name=${name}`, `--data-dir=${resolve(dataDir)}`];
  if (walDir !== "") flags.push(`--wal-dir=${resolve(walDir)}`);
  logger.info(`start etcd with ${shellCommand(flags)}`);
  if (isKubernetes) logger.warn(RESTART_CONTROLLERS);
}
