#!/usr/bin/env node
/**
 * What `dist/cli/etcd.js`, `etcdctl.js` and `etcdutl.js` are: each runs the bundle of its name with the code that was
 * compiled for it (ADR 0041). The proxies and `etcd dev` have bundles of their own.
 */
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { loadBundle } from "../io/node/compiled-code.ts";

const program = basename(fileURLToPath(import.meta.url), ".js");
const isProxy = program === "etcd" && ["gateway", "grpc-proxy"].includes(process.argv[2] ?? "");
const isDev = program === "etcd" && process.argv[2] === "dev";
loadBundle(new URL(`${isProxy ? "proxy" : isDev ? "dev" : program}.cjs`, import.meta.url)).run();
