/** Chooses which of a peer's URLs to dial: the same one until it fails, then the next (etcd rafthttp/urlpick.go). */
import { assert } from "../../../base/assert.ts";

export class UrlPicker {
  #urls: readonly string[];
  #picked = 0;
  #streaming: string | undefined;

  constructor(urls: readonly string[]) {
    assert(urls.length > 0, "a peer has at least one URL");
    this.#urls = urls;
  }

  /**
   * The URL at which the peer's message stream is currently connected. That URL is known to reach the right member of
   * this cluster.
   */
  get streaming(): string | undefined {
    return this.#urls.find((url) => url === this.#streaming);
  }

  set streaming(url: string | undefined) {
    this.#streaming = url;
  }

  update(urls: readonly string[]): void {
    assert(urls.length > 0, "a peer has at least one URL");
    this.#urls = urls;
    this.#picked = 0;
  }

  pick(): string {
    return this.#urls[this.#picked]!;
  }

  /** Reports that `url` failed. Advances to the next URL, unless that has already happened. */
  unreachable(url: string): void {
    if (url === this.#urls[this.#picked]) this.#picked = (this.#picked + 1) % this.#urls.length;
  }
}
