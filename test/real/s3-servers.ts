/** SeaweedFS and `rclone serve s3` on loopback, with the test credentials and without telemetry. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { ACCESS_KEY, SECRET_KEY, useTestCredentials } from "../recovery/test-credentials.ts";
import { freePort } from "../support/free-port.ts";
import { eventually, temporaryFolder } from "./reference.ts";

export interface S3Server extends AsyncDisposable {
  /** The URL of an empty archive. */
  readonly url: string;
}

export function startRclone(): Promise<S3Server> {
  return startServer("rclone", (path, port) => {
    mkdirSync(`${path}/data/bucket`, { recursive: true });
    return ["serve", "s3", `${path}/data`, `--addr=127.0.0.1:${port}`, `--auth-key=${ACCESS_KEY},${SECRET_KEY}`];
  });
}

/** An administrator's first upload creates the bucket. */
export async function startSeaweedFs(): Promise<S3Server> {
  const ports = ["-s3.port.iceberg=0"];
  // The paths of SeaweedFS's Unix sockets, which no flag can change.
  const sockets: string[] = [];
  for (const part of ["master", "volume", "filer", "s3"]) {
    const grpcPort = await freePort();
    ports.push(`-${part}.port.grpc=${grpcPort}`);
    sockets.push(`/tmp/seaweedfs-${part}-grpc-${grpcPort}.sock`);
    if (part !== "s3") ports.push(`-${part}.port=${await freePort()}`);
  }
  const prepare = (path: string, port: number): string[] => {
    const credentials = [{ accessKey: ACCESS_KEY, secretKey: SECRET_KEY }];
    writeFileSync(
      `${path}/s3.json`,
      JSON.stringify({ identities: [{ name: "test", credentials, actions: ["Admin"] }] }),
    );
    return [
      ...["server", `-dir=${path}`, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", ...ports],
      ...["-master.peers=none", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0"],
      ...["-s3", `-s3.port=${port}`, `-s3.config=${path}/s3.json`],
      ...[`-s3.localSocket=${path}/s3.sock`, `-filer.localSocket=${path}/filer.sock`],
    ];
  };
  return await startServer("weed", prepare, sockets);
}

async function startServer(
  program: string,
  prepare: (path: string, port: number) => string[],
  strayFiles: readonly string[] = [],
): Promise<S3Server> {
  useTestCredentials();
  const { path, remove } = temporaryFolder(program);
  const port = await freePort();
  const env = { PATH: process.env.PATH, HOME: path, TMPDIR: path, AWS_EC2_METADATA_DISABLED: "true" };
  const child = spawn(program, prepare(path, port), { cwd: path, env, stdio: "ignore" });
  const exited = once(child, "exit");
  const stop = async (): Promise<void> => {
    child.kill("SIGKILL");
    await exited;
    for (const file of strayFiles) rmSync(file, { force: true });
    remove();
  };
  const endpoint = `endpoint=http://127.0.0.1:${port}`;
  try {
    const store = await openStore(`s3://bucket?${endpoint}`);
    const write = (): Promise<boolean> => store.put("ready", new Uint8Array(4096)).then(() => true);
    await eventually(`${program} takes writes`, write, 90_000).finally(() => store.close());
  } catch (error) {
    await stop();
    throw error;
  }
  return { url: `s3://bucket/some/prefix?${endpoint}`, [Symbol.asyncDispose]: stop };
}
