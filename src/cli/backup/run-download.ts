/** The snapshot download of `backup run`. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { sleep } from "../../base/io/clock.ts";
import type { StatusResponse } from "../../client/admin/maintenance-client.ts";
import { type Currency, SnapshotCurrency } from "../../client/admin/member-currency.ts";
import { parseEndpoint } from "../../client/connection/endpoint.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import type { FetchedSnapshot } from "../../recovery/backup/writer/snapshot-upload.ts";
import { writeChunks } from "../../recovery/offline/replay/snapshot-checksum.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { responseBody, StreamEnded } from "../../wire/client/response-body.ts";
import { ATTEMPT_PAUSE_MS, downloadSnapshot, type SnapshotSource } from "../../wire/client/snapshot-download.ts";
import { firstAttemptLimits } from "../../wire/client/snapshot-limits.ts";
import type { SnapshotRoute } from "../../wire/client/snapshot-route.ts";

/** A download that receives nothing for this long fails, so that later scheduled backups still run. */
const STALL_MS = 120_000;

export interface DownloadDeps extends CommandContext {
  readonly client: EtcdClient;
  readonly hasTlsFlags: boolean;
  readonly route: SnapshotRoute;
}

export type ChosenMember = StatusResponse & { readonly endpoint: string; readonly currency: Currency };

export async function download(
  { client, hasTlsFlags, route, environment: { clock, fileSystem } }: DownloadDeps,
  { endpoint, header, version, dbSize, currency }: ChosenMember,
  path: string,
  onBytes: (received: number) => void,
): Promise<FetchedSnapshot> {
  const isStockEtcdOverTls = parseEndpoint(endpoint, hasTlsFlags).tls && (await mayBeStockEtcd(client, endpoint));
  const source: SnapshotSource = {
    gateway: isStockEtcdOverTls ? { route, endpoint } : undefined,
    async *body(call) {
      yield* responseBody(await client.maintenance.channel(endpoint), clock, call);
    },
  };
  let lastDataMs = clock.now();
  const store = async (chunks: AsyncIterable<Uint8Array>): Promise<FetchedSnapshot> => {
    let [timeMs, received] = [0, 0];
    const arriving = new SnapshotCurrency();
    async function* observed(): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        timeMs ||= Math.floor(clock.wallNow());
        lastDataMs = clock.now();
        received += chunk.length;
        onBytes(received);
        arriving.take(chunk);
        yield chunk;
      }
    }
    await writeChunks(fileSystem, path, observed());
    const doubt = arriving.doubt(currency);
    if (doubt !== undefined) throw new ToolError(`the snapshot of ${endpoint} may lack acknowledged writes: ${doubt}`);
    return { path, timeMs, clusterId: header!.clusterId, memberId: header!.memberId, etcdVersion: version };
  };
  const restart = async (failure: Error): Promise<void> => {
    if (clock.now() - lastDataMs >= STALL_MS) throw failure;
    await client.maintenance.disconnect(endpoint);
    await sleep(clock, ATTEMPT_PAUSE_MS);
  };
  try {
    return await downloadSnapshot(source, {
      clock,
      limits: firstAttemptLimits(dbSize),
      form: "database",
      store,
      restart,
    });
  } catch (error) {
    throw downloadError(error, endpoint);
  }
}

function downloadError(error: unknown, endpoint: string): unknown {
  if (error instanceof StreamEnded) return new ToolError(`the snapshot of ${endpoint} has timed out`);
  return error instanceof GrpcError ? new ToolError(`the snapshot of ${endpoint} has failed: ${error.details}`) : error;
}

/**
 * Returns false if the endpoint serves an RPC that only etcd-ts has, and true on any error. A wrong "true" is harmless:
 * it only selects the download through the HTTP gateway (snapshot-route.ts), which is safe with both servers.
 */
function mayBeStockEtcd(client: EtcdClient, endpoint: string): Promise<boolean> {
  return client.maintenance.followStatus({ endpoint }).then(
    () => false,
    () => true,
  );
}
