/**
 * A real etcd and an etcd-ts that are configured as the same member of the same cluster. They advertise equal URLs, so
 * that their IDs, hashes and whole responses are equal byte for byte.
 */
import { renameSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Answer, type Asked, http1 } from "../../support/http-client.ts";
import { type Member, OUR_ETCD, reference, startMember, temporaryFolder } from "../reference.ts";
import { GrpcWire } from "./grpc-wire.ts";

const IDENTITY: readonly string[] = [
  "--advertise-client-urls=http://127.0.0.1:2379",
  "--initial-advertise-peer-urls=http://127.0.0.1:2380",
  "--initial-cluster=default=http://127.0.0.1:2380",
  "--unsafe-no-fsync",
  "--bcrypt-cost=4",
];

export type Maker = "real" | "ours";

/** One of the two members, with its process, data directory and connection. */
export class Twin {
  readonly maker: Maker;
  readonly dataDir: string;
  readonly #args: readonly string[];
  #member: Member;
  #wire: GrpcWire;

  private constructor(maker: Maker, dataDir: string, args: readonly string[], member: Member) {
    this.maker = maker;
    this.dataDir = dataDir;
    this.#args = args;
    this.#member = member;
    this.#wire = new GrpcWire(member.endpoint);
  }

  static async start(maker: Maker, dataDir: string, args: readonly string[]): Promise<Twin> {
    const all = [...IDENTITY, ...args];
    return new Twin(maker, dataDir, all, await launch(maker, dataDir, all));
  }

  get wire(): GrpcWire {
    return this.#wire;
  }

  get log(): string {
    return this.#member.log();
  }

  http(path: string, asked: Asked): Promise<Answer> {
    return http1(`http://${this.#member.endpoint}${path}`, asked);
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#wire.close();
    await this.#member.stop(signal);
  }

  async resume(): Promise<void> {
    this.#member = await launch(this.maker, this.dataDir, this.#args);
    this.#wire = new GrpcWire(this.#member.endpoint);
  }
}

function launch(maker: Maker, dataDir: string, args: readonly string[]): Promise<Member> {
  return startMember({ command: maker === "real" ? [reference("etcd")!] : [...OUR_ETCD, "--cors=*"], dataDir, args });
}

export class Twins {
  readonly real: Twin;
  readonly ours: Twin;
  readonly #removeFolder: () => void;

  private constructor(real: Twin, ours: Twin, removeFolder: () => void) {
    this.real = real;
    this.ours = ours;
    this.#removeFolder = removeFolder;
  }

  static async start(args: readonly string[] = []): Promise<Twins> {
    const folder = temporaryFolder("parity");
    const [real, ours] = await Promise.all([
      Twin.start("real", join(folder.path, "real"), args),
      Twin.start("ours", join(folder.path, "ours"), args),
    ]);
    const twins = new Twins(real, ours, folder.remove);
    await twins.settled();
    return twins;
  }

  both<T>(ask: (twin: Twin) => Promise<T>): Promise<[real: T, ours: T]> {
    return Promise.all([ask(this.real), ask(this.ours)]);
  }

  /** Waits for the cluster and storage versions, which are set through Raft some time after the start. */
  async settled(): Promise<void> {
    await this.both(async (twin) => {
      for (;;) {
        const { body } = await twin.http("/version", {});
        if (body.includes('"etcdcluster":"3.7.0","storage":"3.7.0"')) return;
        await delay(20);
      }
    });
  }

  async restart(): Promise<void> {
    await this.both((twin) => twin.stop());
    await this.both((twin) => twin.resume());
  }

  /** Restarts the members with swapped data directories. */
  async exchange(): Promise<void> {
    await this.both((twin) => twin.stop());
    const [real, ours] = [this.real.dataDir, this.ours.dataDir];
    const aside = `${real}.aside`;
    renameSync(real, aside);
    renameSync(ours, real);
    renameSync(aside, ours);
    await this.both((twin) => twin.resume());
  }

  async close(): Promise<void> {
    await this.both((twin) => twin.stop("SIGKILL"));
    this.#removeFolder();
  }
}
