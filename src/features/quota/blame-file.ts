/**
 * The marker `quotaBlame`. It stores the blame, the resources whose writes the quota guard rejects, so that a
 * restart does not admit a runaway writer again.
 */

import { ignoreFileError } from "../../base/io/discard.ts";
import type { MemberEnvironment } from "../../etcd/member/member-environment.ts";
import { readMarker, removeMarker, writeMarker } from "../../recovery/markers/marker-file.ts";
import { type Blame, parseBlame } from "./rules/blame.ts";

type Environment = Pick<MemberEnvironment, "fileSystem" | "dirs">;

export class BlameFile {
  readonly #location: Environment;
  #blame: Blame | undefined = undefined;
  /** Serializes updates of the file. If an update fails or the file is damaged, the blame is merely lost on restart. */
  #changes: Promise<void> = Promise.resolve();

  constructor({ fileSystem, dirs }: Environment) {
    this.#location = { fileSystem, dirs };
  }

  /** Loads the file. Call this before the member starts. */
  async load(): Promise<void> {
    const text = (await readMarker(this.#location, "quotaBlame").catch(ignoreFileError))?.value;
    this.#blame = typeof text === "string" ? parseBlame(text) : undefined;
  }

  get blame(): Blame | undefined {
    return this.#blame;
  }

  get idle(): Promise<void> {
    return this.#changes;
  }

  /** Writes the blame in the background if it has changed. Undefined removes the file. */
  save(blame: Blame | undefined): void {
    if (blame === this.#blame) return;
    this.#blame = blame;
    const change = (): Promise<void> =>
      blame === undefined
        ? removeMarker(this.#location, "quotaBlame")
        : writeMarker(this.#location, "quotaBlame", JSON.stringify(blame));
    this.#changes = this.#changes.then(change).catch(ignoreFileError);
  }
}
