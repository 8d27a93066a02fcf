/** Asks a live cluster's backup when revisions were written, as `history --backup-url` does. */
import { findOwnBackup } from "../../src/apps/doctor/own-backup.ts";
import { BackedSource } from "../../src/apps/inspect/source/backed-source.ts";
import { ClusterSource } from "../../src/apps/inspect/source/cluster-source.ts";
import { withClosing } from "../../src/base/io/closing.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import type { EtcdClient } from "../../src/client/etcd-client.ts";

export function archivedTimes(
  client: EtcdClient,
  url: string,
  revisions: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const environment = { ...processContext().environment, logger: SILENT_LOGGER };
  const findBackup = () => findOwnBackup(client);
  const source = new BackedSource(new ClusterSource(client), { environment, url, findBackup });
  return withClosing(source, () => source.requiredTimesOf(revisions));
}
