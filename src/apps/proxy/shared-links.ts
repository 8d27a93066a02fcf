/**
 * Lets clients with the same auth token and require-leader flag share a "link": an object that owns one stream to the
 * cluster. The link is created for the first client and dropped when the last one leaves.
 */
import { CallScope } from "./call-scope.ts";

export class SharedLinks<L> {
  readonly #make: (scope: CallScope, onUnused: () => void) => L;
  readonly #links = new Map<string, L>();

  /** `make` creates a link. The link must call `onUnused` when its last client has left, and is not used after that. */
  constructor(make: (scope: CallScope, onUnused: () => void) => L) {
    this.#make = make;
  }

  of({ token, requireLeader }: { readonly token: string; readonly requireLeader: boolean }): L {
    const id = `${requireLeader ? "leader" : ""}\0${token}`;
    let link = this.#links.get(id);
    if (link === undefined) {
      const made = this.#make(new CallScope({ token, requireLeader }), () => {
        if (this.#links.get(id) === made) this.#links.delete(id);
      });
      link = made;
      this.#links.set(id, link);
    }
    return link;
  }
}
