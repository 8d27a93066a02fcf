/**
 * Input whose buffer is invalidated as soon as its callback returns, so that code which keeps a view of the borrowed
 * bytes immediately reads garbage.
 */
import type { Socket } from "node:net";
import { InputBuffer } from "../../src/wire/socket/socket-input.ts";

export class ForgetfulInput extends InputBuffer {
  override lend(socket: Socket, onBytes: (length: number, buffer: Uint8Array) => void): void {
    super.lend(socket, (length, buffer) => {
      onBytes(length, buffer);
      buffer.fill(0xa5, 0, length);
    });
  }
}
