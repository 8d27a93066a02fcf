/**
 * Machines on one bridge, each with systemd as its process 1 and a user who may use sudo. Only inside enterSandbox().
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { hierarchies, removeCgroups } from "../../cluster/node/cgroups.ts";
import { cache } from "../programs.ts";
import { eventually, repository, run } from "../reference.ts";
import { must, PATIENCE_MS } from "./sandbox.ts";

const BRIDGE = "path-lan";
const NAMESPACES = ["--pid", "--mount", "--net", "--ipc", "--uts", "--cgroup"];
const HOME = "/home/reader";
const ENVIRONMENT = ["USER=reader", `HOME=${HOME}`, "PATH=/usr/local/bin:/usr/bin:/bin"];
const SHELL_STATE = "/tmp/shell-state";

/** The directory of this process's cgroup of version 2. */
function ownCgroup(): string | undefined {
  const own = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  if (own !== undefined && existsSync("/sys/fs/cgroup/cgroup.procs")) return join("/sys/fs/cgroup", own);
  return hierarchies().find(({ controllers }) => controllers === "")?.own;
}

/** Why no machine can start here, or false. For a test's `skip`. */
export function machinesMissing(): false | string {
  if (!existsSync(cache("sudo/usr/bin/sudo"))) return "not installed here: sudo";
  if (!readFileSync("/proc/filesystems", "utf8").includes("overlay")) return "machines need overlayfs";
  const cgroup = ownCgroup();
  return (cgroup === undefined || run(["test", "-w", cgroup]).code !== 0) && "systemd needs a writable cgroup v2";
}

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #root: string;
  readonly #cgroup: string;
  readonly #boot: ChildProcess;
  readonly #exited: Promise<unknown>;
  #bootLog = "";

  constructor({ name, address, folder }: Record<"name" | "address" | "folder", string>) {
    const directory = mkdtempSync(join(folder, `${name}-`));
    this.name = name;
    this.address = address;
    this.#root = join(directory, "root");
    this.#cgroup = join(ownCgroup()!, `path-${basename(directory)}`);
    mkdirSync(this.#cgroup);
    const script = join(repository, "test/real/deploy/machine-boot.sh");
    const boot = ["unshare", ...NAMESPACES, "--kill-child", "sh", script, directory, name, cache("sudo")];
    this.#boot = spawn("sh", ["-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.#cgroup, ...boot], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#boot.stderr!.on("data", (chunk: Buffer) => {
      this.#bootLog += chunk.toString();
    });
    this.#exited = once(this.#boot, "exit");
  }

  /** Waits for systemd, and connects the machine to the others. */
  async connect(): Promise<void> {
    const isUp = (): true | undefined =>
      this.#boot.exitCode !== null || existsSync(`/proc/${this.#pid()}/root/run/systemd/journal/stdout`) || undefined;
    await eventually(`${this.name} boots`, async () => isUp(), PATIENCE_MS);
    assert.equal(this.#boot.exitCode, null, this.#bootLog);
    if (run(["ip", "link", "show", BRIDGE]).code !== 0) must(["ip", "link", "add", BRIDGE, "up", "type", "bridge"]);
    const link = `path-${this.#pid()}`;
    must(["ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", this.#pid()]);
    must(["ip", "link", "set", link, "master", BRIDGE, "up"]);
    this.paste(`sudo ip address add ${this.address}/24 dev eth0; sudo ip link set eth0 up`);
  }

  /**
   * Runs the blocks in the user's shell, and returns their output. The first command that fails is an error. Variables,
   * functions, the umask and the directory last until the next call.
   */
  paste(...blocks: (string | readonly string[])[]): string {
    const script = [
      `exec 2>&1; trap 'echo "failed: $BASH_COMMAND"' ERR; cd; [ ! -e ${SHELL_STATE} ] || . ${SHELL_STATE}; set -a`,
      ...blocks.flat(),
      `{ export -p; declare -f; umask -p; printf 'cd %q\\n' "$PWD"; } > ${SHELL_STATE}`,
    ];
    const user = ["setpriv", "--reuid=reader", "--regid=users", "--clear-groups", "env", "-i", ...ENVIRONMENT];
    const { status, stdout, stderr } = spawnSync(
      "nsenter",
      [`--target=${this.#pid()}`, ...NAMESPACES, ...user, "bash", "-eo", "pipefail", "-c", script.join("\n")],
      { stdio: ["ignore", "pipe", "pipe"], encoding: "utf8", timeout: PATIENCE_MS, killSignal: "SIGKILL" },
    );
    if (status !== 0) assert.fail(`on ${this.name}:\n${stdout.slice(-4000)}${stderr}\n${this.journal().slice(-3000)}`);
    return stdout;
  }

  /** What the service has logged. */
  journal(): string {
    const enter = ["nsenter", `--target=${this.#pid()}`, ...NAMESPACES];
    return run([...enter, "journalctl", "--unit=etcd", "--output=cat", "--lines=2000"]).stdout;
  }

  /** Where the test finds a path of the user's home directory. */
  home(path: string): string {
    return join(this.#root, HOME, path);
  }

  /** Like scp: copies a file or directory of the test's file system into the user's home directory. */
  receive(source: string, path: string): void {
    must(["cp", "-rT", "--preserve=mode", source, this.home(path)]);
    must(["chown", "-R", `--reference=${dirname(this.home(path))}`, this.home(path)]);
  }

  /** Cuts the power. */
  async destroy(): Promise<void> {
    this.#boot.kill("SIGKILL");
    await this.#exited;
    await eventually(`${this.name} has stopped`, async () => {
      removeCgroups([this.#cgroup]);
      return true;
    });
  }

  #pid(): string {
    return readFileSync(`/proc/${this.#boot.pid}/task/${this.#boot.pid}/children`, "utf8").trim();
  }
}
