/**
 * Counts this member's calls that wait on each lock or election key. A client whose call times out retries with the
 * same lease, and so reuses the key of its first call. That key must not be deleted while the retry still waits on it.
 * Calls served by different members are not coordinated.
 */
import { latin1 } from "../../base/bytes.ts";

interface Place {
  calls: number;
  /** True once one of the calls has acquired the lock or won the election. */
  isTaken: boolean;
  /** Deletes the key when the last call leaves without success. If undefined, the key stays until its lease ends. */
  giveUp: (() => Promise<unknown>) | undefined;
}

export class PlacesInLine {
  readonly #places = new Map<string, Place>();

  /**
   * Registers a call for `key` while the callback runs. The callback writes or finds the key, and waits until it is the
   * oldest.
   */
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
