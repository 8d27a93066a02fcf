#!/usr/bin/env node
/**
 * The source of `dist/cli/etcd.js`, `etcdctl.js` and `etcdutl.js`. Each runs the bundle of the same name with its
 * precompiled V8 code cache (ADR 0041). The proxies and `etcd dev` have separate bundles.
 */
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { loadBundle } from "../base/io/node/compiled-code.ts";

const program = basename(fileURLToPath(import.meta.url), ".js");
const isProxy = program === "etcd" && ["gateway", "grpc-proxy"].includes(process.argv[2] ?? "");
const isDev = program === "etcd" && process.argv[2] === "dev";
loadBundle(new URL(`${isProxy ? "proxy" : isDev ? "dev" : program}.cjs`, import.meta.url)).run();
