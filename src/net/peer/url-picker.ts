/** Which of a peer's URLs to use: one until it fails, then the next (etcd rafthttp/urlpick.go). */
import { assert } from "../../base/assert.ts";

export class UrlPicker {
  #urls: readonly string[];
  #picked: number;
  #streaming: string | undefined;

  constructor(urls: readonly string[]) {
    assert(urls.length > 0, "a peer has at least one URL");
    this.#urls = urls;
    this.#picked = 0;
    this.#streaming = undefined;
  }

  /** The one of them from which the peer's messages stream now. It is known to lead to that member of this cluster. */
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

  /** The URL failed: unless another took its place meanwhile, the next one is used. */
  unreachable(url: string): void {
    if (url === this.#urls[this.#picked]) this.#picked = (this.#picked + 1) % this.#urls.length;
  }
}
