/** Opens a tunnel to a server through an HTTP proxy with the CONNECT method (RFC 9110, section 9.3.6). */
import type { Socket } from "node:net";
import { joinHostPort } from "../../base/go/go-address.ts";

export interface HttpProxy {
  readonly host: string;
  readonly port: number;
  /** The value of the Proxy-Authorization header, if the proxy requires credentials. */
  readonly authorization?: string | undefined;
}

const HEAD_BYTES_MAX = 65536;
const HEAD_END = "\r\n\r\n";

/**
 * Sends CONNECT on a new connection to the proxy. `done` receives the reason for a failure, or undefined once the
 * socket is a tunnel to the server.
 */
export function requestTunnel(
  socket: Socket,
  { host, port }: { readonly host: string; readonly port: number },
  { authorization }: HttpProxy,
  done: (refusal: string | undefined) => void,
): void {
  const target = joinHostPort(host, port);
  const identity = authorization === undefined ? "" : `Proxy-Authorization: ${authorization}\r\n`;
  socket.write(`CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${identity}\r\n`);
  let received: Buffer = Buffer.alloc(0);
  const finish = (refusal: string | undefined): void => {
    socket.off("data", onData);
    socket.off("end", onEnd);
    done(refusal);
  };
  const onData = (chunk: Buffer): void => {
    received = Buffer.concat([received, chunk]);
    const end = received.indexOf(HEAD_END);
    if (end < 0) {
      if (received.length > HEAD_BYTES_MAX) finish("the proxy does not answer as one");
      return;
    }
    const [status = ""] = received.toString("latin1", 0, end).split("\r\n");
    if (!/^HTTP\/1\.\d 2\d\d\b/.test(status)) {
      finish(`the proxy refused the connection: ${status}`);
      return;
    }
    socket.pause();
    // Bytes after the proxy's response already come from the server, so push them back.
    if (received.length > end + HEAD_END.length) socket.unshift(received.subarray(end + HEAD_END.length));
    finish(undefined);
  };
  const onEnd = (): void => finish("the proxy closed the connection");
  socket.on("data", onData);
  socket.on("end", onEnd);
}
