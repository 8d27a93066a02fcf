/** The open connections to the member's client addresses. */
import { TransientSet } from "../../base/collections/transient-set.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";

export class OpenConnections {
  readonly #open = new TransientSet<ConnectionInfo>();

  add(connection: ConnectionInfo): void {
    this.#open.add(connection);
  }

  delete(connection: ConnectionInfo): void {
    this.#open.delete(connection);
  }

  [Symbol.iterator](): Iterator<ConnectionInfo> {
    return this.#open[Symbol.iterator]();
  }
}
