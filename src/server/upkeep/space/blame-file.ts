/** `member/quota-blame`: whom the quota guard refuses, so that a restart does not admit a runaway again. */
import { type Blame, parseBlame } from "../../../core/space/blame.ts";
import { passFileError } from "../../../io/discard.ts";
import { readSmallFile, removeSmallFile, writeSmallFile } from "../../../storage/small-file.ts";
import type { MemberEnvironment } from "../../member-environment.ts";

type Environment = Pick<MemberEnvironment, "fileSystem" | "dirs">;

export class BlameFile {
  readonly #fileSystem: Environment["fileSystem"];
  readonly #path: string;
  #blame: Blame | undefined = undefined;
  /** Changes of the file, in order. If one fails, or the file is damaged, the blame just does not survive a restart. */
  #changes: Promise<void> = Promise.resolve();

  constructor({ fileSystem, dirs }: Environment) {
    this.#fileSystem = fileSystem;
    this.#path = `${dirs.member}/quota-blame`;
  }

  /** Call before the member starts. */
  async load(): Promise<void> {
    const text = await readSmallFile(this.#fileSystem, this.#path).catch(passFileError);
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
        ? removeSmallFile(this.#fileSystem, this.#path)
        : writeSmallFile(this.#fileSystem, this.#path, JSON.stringify(blame));
    this.#changes = this.#changes.then(change).catch(passFileError);
  }
}
