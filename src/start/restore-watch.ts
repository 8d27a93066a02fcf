/**
 * Detects a restore into the data directory while a starting member waits for its peers. The member holds no lock
 * during that wait, so `etcdutl` can replace its files. What the member has read from the directory is then out of
 * date. It must neither change its cluster nor start on that basis, and reads the directory again.
 */

import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import { RESTORE_FOLDER, SET_ASIDE_FOLDER } from "../recovery/rules/markers.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";

export class RestoredMeanwhileError extends BootstrapError {}

export class RestoreWatch {
  /**
   * The given environment, except that peer probes and member list requests reject with {@link RestoredMeanwhileError}
   * after a restore. Every iteration of a wait starts with such a request.
   */
  readonly environment: RepairEnvironment;
  /** The names of the restore folders when the current wait started. Undefined outside a wait. */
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
  }

  async during(wait: () => Promise<void>): Promise<void> {
    this.#before = await this.#restoreFolders();
    try {
      await wait();
      await this.#requireUnchanged();
    } finally {
      this.#before = undefined;
    }
  }

  async #requireUnchanged(): Promise<void> {
    const before = this.#before;
    if (before !== (await this.#restoreFolders())) throw new RestoredMeanwhileError("the data directory was restored");
  }

  /**
   * Lists the folders that restores have created. Every restore moves `member` to a new folder, even if the member has
   * no data.
   */
  async #restoreFolders(): Promise<string> {
    const { fileSystem, dirs } = this.environment;
    const folder = `${dirs.root}/${SET_ASIDE_FOLDER}`;
    const names = (await fileSystem.stat(folder))?.isDirectory ? await fileSystem.list(folder) : [];
    return names
      .filter((name) => RESTORE_FOLDER.test(name))
      .sort()
      .join();
  }
}
