/**
 * The entry point of `etcd-ts/server` in the published package. It loads the precompiled bundle of `index.ts` (ADR
 * 0041).
 */
import { loadBundle } from "../base/io/node/compiled-code.ts";
import type * as Server from "./index.ts";

const server = loadBundle(new URL("index.cjs", import.meta.url)).run() as typeof Server;

export const DEFAULT_SERVER_CONFIG: typeof Server.DEFAULT_SERVER_CONFIG = server.DEFAULT_SERVER_CONFIG;
export const hostUrl: typeof Server.hostUrl = server.hostUrl;
export const startEtcd: typeof Server.startEtcd = server.startEtcd;
