/** A server that outlives its member: when damage ends the member, it is repaired and started again in this process. */
import { closeAfterFailure } from "../../io/closing.ts";
import type { RunningMember } from "../running-member.ts";
import type { SelfRepair } from "./self-repair.ts";

/** A member behind its listeners. */
export interface EtcdServer {
  /** Another object after a repair. */
  readonly running: RunningMember;
  /** Resolves when the member has ended by itself: to what failed, or to a MemberRemovedError. */
  readonly ended: Promise<Error>;
  /** Ports of the client listeners, in the order of their URLs. */
  readonly clientPorts: readonly number[];
  close(): Promise<void>;
}

export interface RepairingParts {
  /** One attempt, which leaves no port or file open if it fails. */
  start(): Promise<EtcdServer>;
  readonly repair: SelfRepair;
  /** False if a new start would listen on other ports. */
  readonly mayRestart: boolean;
  /** Aborted by `close()`. */
  readonly closing: AbortController;
}

export class RepairingServer implements EtcdServer {
  readonly ended: Promise<Error>;
  readonly #parts: RepairingParts;
  #server: EtcdServer;
  /** The restart that is under way, or the last one. */
  #restart: Promise<Error | undefined>;

  private constructor(parts: RepairingParts, server: EtcdServer) {
    this.#parts = parts;
    this.#server = server;
    this.#restart = Promise.resolve(undefined);
    this.ended = this.#supervise();
  }

  static async start(parts: RepairingParts): Promise<RepairingServer> {
    return new RepairingServer(parts, await startRepairing(parts));
  }

  get running(): RunningMember {
    return this.#server.running;
  }

  get clientPorts(): readonly number[] {
    return this.#server.clientPorts;
  }

  async close(): Promise<void> {
    this.#parts.closing.abort(new Error("the server is closed"));
    await this.#restart;
    await this.#server.close();
  }

  async #supervise(): Promise<Error> {
    const { repair, mayRestart, closing } = this.#parts;
    for (;;) {
      const reason = await this.#server.ended;
      if (!mayRestart || closing.signal.aborted || !repair.concerns(reason)) return reason;
      this.#restart = this.#repairAndStart(reason);
      const failure = await this.#restart;
      // A server that was closed has not ended by itself.
      if (closing.signal.aborted) return new Promise(() => undefined);
      if (failure !== undefined) return failure;
    }
  }

  async #repairAndStart(reason: Error): Promise<Error | undefined> {
    await closeAfterFailure(this.#server);
    try {
      if (!(await this.#parts.repair.repair(reason))) return reason;
      this.#server = await startRepairing(this.#parts);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }
}

async function startRepairing({ start, repair, closing }: RepairingParts): Promise<EtcdServer> {
  for (;;) {
    closing.signal.throwIfAborted();
    try {
      return await start();
    } catch (error) {
      if (!(await repair.repair(error))) throw error;
    }
  }
}
