/**
 * Probes a port that closed a connection, or stayed silent, without giving a reason. To the first connection, a wrong
 * scheme (TLS or plaintext) and an overloaded server look alike. The probe connects, waits briefly without sending, and
 * then tries the other scheme. It sends no request and no credentials.
 */
import { connect, type Socket } from "node:net";
import { withHostLookup } from "../socket/host-lookup.ts";
import type { DialOptions } from "./dialling.ts";

/**
 * The result of a probe:
 * - `unconnected`: no TCP connection was established in time.
 * - `drops`: the server closed the connection before a byte was sent.
 * - `tls`, `plain`: the server speaks this scheme, which is not the one that the first connection tried.
 * - `accepts`: the server kept the connection open, but does not speak the other scheme.
 */
export type PortBehaviour = "unconnected" | "drops" | "tls" | "plain" | "accepts";

const CONNECT_MS = 1000;
const SILENCE_MS = 300;
const RESPONSE_MS = 700;
/** RFC 9113, section 3.4: the client's preface, and an empty SETTINGS frame. */
const HTTP2_GREETING = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
const SETTINGS_FRAME = 4;

/**
 * Probes the port for at most two seconds, and never rejects. Returns undefined if the dial fails. `usedTls` says
 * whether the failed connection used TLS.
 */
export async function observePort(
  address: DialOptions["address"],
  usedTls: boolean,
): Promise<PortBehaviour | undefined> {
  const target = "host" in address ? address : { path: address.socketPath };
  let socket: Socket;
  try {
    socket = withHostLookup((byName) => connect({ ...target, ...byName }));
  } catch {
    return undefined;
  }
  let failure: NodeJS.ErrnoException | undefined;
  socket.on("error", (error) => {
    failure = error;
  });
  try {
    const connected = await next(socket, "connect", CONNECT_MS);
    if (connected === "timeout") return "unconnected";
    // A TCP reset can arrive before the "connect" event is emitted.
    if (connected === "closed") return failure?.code === "ECONNRESET" ? "drops" : undefined;
    const unasked = await next(socket, "data", SILENCE_MS);
    if (unasked !== "timeout") return unasked === "closed" ? "drops" : "accepts";
    if (usedTls) return (await speaksHttp2(socket)) ? "plain" : "accepts";
    return (await speaksTls(socket)) ? "tls" : "accepts";
  } finally {
    socket.destroy();
  }
}

async function speaksHttp2(socket: Socket): Promise<boolean> {
  socket.write(HTTP2_GREETING, "latin1");
  const response = await next(socket, "data", RESPONSE_MS);
  return typeof response === "object" && response.chunk?.[3] === SETTINGS_FRAME;
}

async function speaksTls(socket: Socket): Promise<boolean> {
  const secure = process.getBuiltinModule("node:tls").connect({ socket, rejectUnauthorized: false });
  let hasAlert = false;
  secure.on("error", ({ code = "" }: NodeJS.ErrnoException) => {
    hasAlert ||= code.includes("_ALERT_");
  });
  const outcome = await next(secure, "secureConnect", RESPONSE_MS);
  secure.destroy();
  return typeof outcome === "object" || hasAlert;
}

type Outcome = { readonly chunk: Buffer | undefined } | "closed" | "timeout";

function next(socket: Socket, event: "connect" | "data" | "secureConnect", timeoutMs: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const finish = (outcome: Outcome): void => {
      socket.setTimeout(0).off(event, onEvent).off("close", onClose).off("timeout", onTimeout);
      resolve(outcome);
    };
    const onEvent = (chunk?: Buffer): void => finish({ chunk });
    const onClose = (): void => finish("closed");
    const onTimeout = (): void => finish("timeout");
    socket.setTimeout(timeoutMs).on(event, onEvent).on("close", onClose).on("timeout", onTimeout);
  });
}
