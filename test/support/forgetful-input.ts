/**
 * Input whose bytes are gone as soon as their callback has returned: code that kept a view of lent bytes reads nonsense
 * at once.
 */
import type { Socket } from "node:net";
import { InputBuffer } from "../../src/net/transport/socket/socket-input.ts";

export class ForgetfulInput extends InputBuffer {
  override lend(socket: Socket, onBytes: (length: number, buffer: Uint8Array) => void): void {
    super.lend(socket, (length, buffer) => {
      onBytes(length, buffer);
      buffer.fill(0xa5, 0, length);
    });
  }
}
