/**
 * A member that waits for its peers holds no lock, so a one-step restore can replace its files meanwhile. What it has
 * surveyed is then void: it must neither change its cluster nor start on that, and surveys again.
 */
import { RESTORE_FOLDER, SET_ASIDE_FOLDER } from "../../core/start/markers.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { RepairEnvironment } from "../cluster/repair/repair-environment.ts";

export class RestoredMeanwhileError extends BootstrapError {}

export class RestoreWatch {
  /**
   * Its probes and member lists, with which each round of a wait begins, reject with {@link RestoredMeanwhileError}.
   */
  readonly environment: RepairEnvironment;
  /** Undefined outside a wait. */
  #before: string | undefined;

  constructor(given: RepairEnvironment) {
    const { peers, admin } = given;
    const checked = <T>(request: () => Promise<T>): Promise<T> =>
      this.#before === undefined ? request() : this.#requireUnchanged().then(request);
    this.environment = {
      ...given,
      peers: { ...peers, probe: (url, sender) => checked(() => peers.probe(url, sender)) },
      admin: { ...admin, list: (endpoint) => checked(() => admin.list(endpoint)) },
    };
    this.#before = undefined;
  }

  async during(wait: () => Promise<void>): Promise<void> {
    this.#before = await this.#restores();
    try {
      await wait();
      await this.#requireUnchanged();
    } finally {
      this.#before = undefined;
    }
  }

  async #requireUnchanged(): Promise<void> {
    const before = this.#before;
    if (before !== (await this.#restores())) throw new RestoredMeanwhileError("the data directory was restored");
  }

  /** Each restore moves `member` to a new folder, also that of a member without data. */
  async #restores(): Promise<string> {
    const { fileSystem, dirs } = this.environment;
    const folder = `${dirs.root}/${SET_ASIDE_FOLDER}`;
    const names = (await fileSystem.stat(folder))?.isDirectory ? await fileSystem.list(folder) : [];
    return names
      .filter((name) => RESTORE_FOLDER.test(name))
      .sort()
      .join();
  }
}
