/**
 * Who stands at which key of a lock or an election, of the calls that this member serves. A client whose call ran out
 * of time asks again with the same lease, and finds the key of its first call: that stays for as long as the second
 * stands there. Calls that went to two members do not know of each other.
 */
import { latin1 } from "../../base/bytes.ts";

interface Place {
  calls: number;
  /** One of the calls got what it waited for. */
  isTaken: boolean;
  /** Deletes the key when the last call goes away in vain. Undefined: it stays for as long as its lease. */
  giveUp: (() => Promise<unknown>) | undefined;
}

export class PlacesInLine {
  readonly #places = new Map<string, Place>();

  /** `stand` writes or finds the key and waits for its turn. */
  async at<T>(key: Uint8Array, stand: (place: Pick<Place, "giveUp">) => Promise<T>): Promise<T> {
    const name = latin1(key);
    const place = this.#places.get(name) ?? { calls: 0, isTaken: false, giveUp: undefined };
    this.#places.set(name, place);
    place.calls++;
    try {
      const answer = await stand(place);
      place.isTaken = true;
      return answer;
    } finally {
      place.calls--;
      if (place.calls === 0) {
        this.#places.delete(name);
        if (!place.isTaken && place.giveUp !== undefined) await Promise.allSettled([place.giveUp()]);
      }
    }
  }
}
