/**
 * A standby under a supervisor, with a disk and a network of its own. Its network namespace has the source's ports on
 * its loopback, and this process forwards them. So a cut also holds for the URLs that the source advertises.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { statfsSync } from "node:fs";
import { connect, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { repository } from "../../test/support/repository.ts";
import { type SmallFileSystem, smallFileSystem } from "../../test/support/small-file-system.ts";

/** systemd's default. */
const RESTART_MS = 100;
const LISTEN = `for (const port of process.argv.slice(1)) {
  const server = require("net").createServer().listen(+port, "127.0.0.1", () => process.send(+port, server, () => server.close()));
}
process.on("message", () => {});`;

export interface StandbyOptions {
  readonly sourcePorts: readonly number[];
  readonly flags: readonly string[];
  readonly diskMiB: number;
}

export class Standby {
  /** Bytes received from the source, across all restarts of the standby. */
  receivedBytes = 0;
  starts = 0;
  onReceived: () => void = () => undefined;
  readonly #options: StandbyOptions;
  readonly #disk: SmallFileSystem;
  readonly #namespace: ChildProcess;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #onExit = (): void => this.remove();
  #process: ChildProcess | undefined;
  #isCut = false;
  #isRemoved = false;

  private constructor(options: StandbyOptions) {
    const disk = smallFileSystem(options.diskMiB);
    if (typeof disk === "string") throw new Error(disk);
    this.#options = options;
    this.#disk = disk;
    const listen = [process.execPath, "-e", LISTEN, ...options.sourcePorts.map(String)];
    this.#namespace = spawn("unshare", ["--net", "bash", "-c", 'ip link set lo up && exec "$@"', "-", ...listen], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    process.once("exit", this.#onExit);
  }

  static async start(options: StandbyOptions): Promise<Standby> {
    const standby = new Standby(options);
    await new Promise<void>((resolve, reject) => {
      standby.#namespace.once("exit", () => reject(new Error("cannot create a network namespace")));
      standby.#namespace.on("message", (port: number, server: Server) => {
        server.on("connection", (socket) => standby.#forward(socket, port));
        if (standby.#servers.push(server) === options.sourcePorts.length) resolve();
      });
    });
    standby.#run();
    return standby;
  }

  #inNamespace(program: string, args: readonly string[]): string[] {
    const path = join(repository, `dist/cli/${program}.js`);
    return [`--net=/proc/${this.#namespace.pid}/ns/net`, "nice", "-n19", process.execPath, path, ...args];
  }

  #run(): void {
    if (this.#isRemoved) return;
    const flags = [...this.#options.flags, `--data-dir=${this.#disk.path}/data`];
    this.starts++;
    this.#process = spawn("nsenter", this.#inNamespace("etcd", flags), { stdio: "ignore" });
    void once(this.#process, "exit").then(() => setTimeout(() => this.#run(), RESTART_MS));
  }

  #forward(own: Socket, port: number): void {
    const source = this.#isCut ? undefined : connect(port, "127.0.0.1");
    for (const socket of source === undefined ? [own] : [own, source]) {
      this.#sockets.add(socket);
      socket.setNoDelay().on("error", () => undefined);
      socket.on("close", () => {
        this.#sockets.delete(socket);
        if (!this.#isCut) for (const each of [own, source]) each?.destroy();
      });
    }
    if (source === undefined) return;
    own.pipe(source).pipe(own);
    source.on("data", ({ length }) => {
      this.receivedBytes += length;
      this.onReceived();
    });
  }

  /** Silently stops all traffic to and from the source: neither side gets an error. */
  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  reconnect(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  fillDisk(): void {
    const { blocks, bfree, bsize } = statfsSync(this.#disk.path);
    // Leaves some free space, because the standby may be writing during the remount.
    execFileSync("mount", ["-o", `remount,size=${(blocks - bfree) * bsize + 2 ** 26}`, this.#disk.path]);
    execFileSync("bash", ["-c", 'cat /dev/zero >"$0/ballast" 2>/dev/null; true', this.#disk.path]);
  }

  /** Its state, lag and number of snapshots, or that it does not respond. */
  async status(): Promise<string> {
    const args = this.#inNamespace("etcdctl", ["follow", "status", "-w", "json", "--command-timeout=2s"]);
    // `follow status` exits with 1 in all states but one.
    const { stdout } = await promisify(execFile)("nsenter", args).catch((error: { stdout: string }) => error);
    if (stdout === "") return "does not respond";
    const { state, lagSeconds, snapshotsCopied } = JSON.parse(stdout);
    return `${state}, lag ${lagSeconds.toFixed(1)} s, ${snapshotsCopied} snapshots`;
  }

  remove(): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    process.off("exit", this.#onExit);
    this.signal("SIGKILL");
    this.#namespace.kill("SIGKILL");
    this.reconnect();
    for (const server of this.#servers) server.close();
    this.#disk.remove();
  }
}
