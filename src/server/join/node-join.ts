/** The environment of a join, with real sockets and a real archive. */

import { rm } from "node:fs/promises";
import { dataDir } from "../../storage/data-dir.ts";
import type { ServerTls } from "../../tls/server-tls.ts";
import type { MemberConfig } from "../member-config.ts";
import type { Outside } from "../member-environment.ts";
import { grpcClusterAdmin } from "./grpc-cluster-admin.ts";
import { httpJoinPeers } from "./http-join-peers.ts";
import type { JoinEnvironment } from "./join-environment.ts";
import { workerArchive, workerSnapshot } from "./worker-archive.ts";

export function nodeJoinEnvironment(config: MemberConfig, outside: Outside, tls: ServerTls): JoinEnvironment {
  return {
    ...outside,
    config,
    dirs: dataDir(config.dataDir, config.walDir),
    admin: grpcClusterAdmin(config, outside.clock, outside.secondOpinions),
    peers: httpJoinPeers(config, outside, tls),
    archive: config.backupUrl === "" ? undefined : workerArchive(config, outside),
    snapshot: config.initialClusterFromSnapshot === "" ? undefined : workerSnapshot(config, outside),
    removeTree: (path) => rm(path, { recursive: true, force: true }),
  };
}
