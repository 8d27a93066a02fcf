/**
 * Clients with the same token and the same wish for a leader share a link to the cluster. It is made for the first of
 * them and forgotten with the last.
 */
import { CallScope } from "./call-scope.ts";

export class SharedLinks<L> {
  readonly #make: (scope: CallScope, onUnused: () => void) => L;
  readonly #links: Map<string, L>;

  /** `make` gets what the link calls when the last client has left; it is not used again then. */
  constructor(make: (scope: CallScope, onUnused: () => void) => L) {
    this.#make = make;
    this.#links = new Map();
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
