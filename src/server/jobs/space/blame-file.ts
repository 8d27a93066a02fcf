/** `member/quota-blame`: whom the quota guard refuses, so that a restart does not admit a runaway again. */
import { type Blame, parseBlame } from "../../../core/space/blame.ts";
import { passFileError } from "../../../io/discard.ts";
import { readMarker, removeMarker, writeMarker } from "../../../storage/marker-file.ts";
import type { MemberEnvironment } from "../../member/member-environment.ts";

type Environment = Pick<MemberEnvironment, "fileSystem" | "dirs">;

export class BlameFile {
  readonly #location: Environment;
  #blame: Blame | undefined = undefined;
  /** Changes of the file, in order. If one fails, or the file is damaged, the blame just does not survive a restart. */
  #changes: Promise<void> = Promise.resolve();

  constructor({ fileSystem, dirs }: Environment) {
    this.#location = { fileSystem, dirs };
  }

  /** Call before the member starts. */
  async load(): Promise<void> {
    const text = (await readMarker(this.#location, "quotaBlame").catch(passFileError))?.value;
    this.#blame = typeof text === "string" ? parseBlame(text) : undefined;
  }

  get blame(): Blame | undefined {
    return this.#blame;
  }

  get idle(): Promise<void> {
    return this.#changes;
  }

  /** Writes in the background, and only if the blame has changed. Undefined removes the file. */
  save(blame: Blame | undefined): void {
    if (blame === this.#blame) return;
    this.#blame = blame;
    const change = (): Promise<void> =>
      blame === undefined
        ? removeMarker(this.#location, "quotaBlame")
        : writeMarker(this.#location, "quotaBlame", JSON.stringify(blame));
    this.#changes = this.#changes.then(change).catch(passFileError);
  }
}
