/** One Patroni with its PostgreSQL. It reaches etcd only through nginx, with a named certificate and a password. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { cache } from "../real/programs.ts";
import { freePort } from "../support/free-port.ts";
import { type BalancedCluster, LOGIN, UNPRIVILEGED } from "./balanced-cluster.ts";

/** Patroni's defaults are 30, 10 and 10 seconds. A shorter loop speeds the drill up and leaves the timeouts alone. */
export const TIMING = { ttl: 30, loop_wait: 2, retry_timeout: 10 } as const;
const POSTGRES_FOLDER = cache("applications/bin");

export class PatroniNode {
  readonly name: string;
  readonly #folder: string;
  readonly #port: number;
  readonly #process: ChildProcess;

  private constructor(name: string, folder: string, port: number) {
    this.name = name;
    this.#folder = folder;
    this.#port = port;
    const [program, ...args] = [...UNPRIVILEGED, cache("patroni/bin/patroni"), join(folder, "patroni.yml")];
    const log = openSync(join(folder, "log"), "a");
    this.#process = spawn(program!, args, { stdio: ["ignore", log, log], cwd: folder });
    closeSync(log);
  }

  static async start(name: string, etcd: BalancedCluster): Promise<PatroniNode> {
    const [folder, port, api] = [etcd.path(name), await freePort(), `127.0.0.1:${await freePort()}`];
    const config = {
      scope: "demo",
      name,
      restapi: { listen: api, connect_address: api },
      etcd3: {
        hosts: `127.0.0.1:${etcd.port}`,
        use_proxies: true,
        protocol: "https",
        cacert: etcd.path("ca.crt"),
        cert: etcd.path(`${LOGIN.name}.crt`),
        key: etcd.path(`${LOGIN.name}.key`),
        username: LOGIN.name,
        password: LOGIN.password,
      },
      bootstrap: { dcs: TIMING, initdb: ["no-sync", "no-locale", { encoding: "UTF8" }] },
      postgresql: {
        listen: `127.0.0.1:${port}`,
        connect_address: `127.0.0.1:${port}`,
        bin_dir: POSTGRES_FOLDER,
        data_dir: join(folder, "data"),
        pgpass: join(folder, "pgpass"),
        parameters: { unix_socket_directories: folder, fsync: "off" },
        basebackup: { checkpoint: "fast" },
        pg_hba: ["host all all 127.0.0.1/32 scram-sha-256", "host replication all 127.0.0.1/32 scram-sha-256"],
        authentication: {
          superuser: { username: "postgres", password: LOGIN.password },
          replication: { username: "replicator", password: LOGIN.password },
        },
      },
    };
    mkdirSync(folder);
    // Patroni reads YAML, of which JSON is a subset.
    writeFileSync(join(folder, "patroni.yml"), JSON.stringify(config));
    return new PatroniNode(name, folder, port);
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  get log(): string {
    return readFileSync(join(this.#folder, "log"), "utf8");
  }

  /** Undefined if the statement fails, or the server is down. */
  sql(statement: string): Promise<string | undefined> {
    const server = `host=127.0.0.1 port=${this.#port} user=postgres password=${LOGIN.password} connect_timeout=5`;
    return promisify(execFile)(join(POSTGRES_FOLDER, "psql"), ["-XAtc", statement, server]).then(
      ({ stdout }) => stdout.trim(),
      () => undefined,
    );
  }

  async role(): Promise<string> {
    const streaming = "(select status from pg_stat_wal_receiver)";
    return (await this.sql(`select case when pg_is_in_recovery() then ${streaming} else 'primary' end`)) || "neither";
  }

  async patronictl(...args: string[]): Promise<void> {
    await promisify(execFile)(cache("patroni/bin/patronictl"), ["-c", join(this.#folder, "patroni.yml"), ...args]);
  }

  /** Stops Patroni, which stops its PostgreSQL. */
  async close(): Promise<void> {
    if (this.isRunning && this.#process.kill("SIGTERM")) await once(this.#process, "exit");
  }
}
