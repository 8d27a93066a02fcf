/** A call that reads a chunked response: first one chunk on request, then all the rest. */
import { FakeCall } from "../support/fake-call.ts";

export class PiecesCall extends FakeCall {
  bytes = 0;
  takesMore = false;
  override beginMessage(): boolean {
    return true;
  }
  override continueMessage(...parts: Uint8Array[]): boolean {
    for (const part of parts) this.bytes += part.length;
    return this.takesMore;
  }
}
