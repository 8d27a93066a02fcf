/**
 * The private fields of Node's sockets. Each accessor returns undefined if the socket is closed, or is of a kind that
 * lacks the field. `node-internals.test.ts` fails on a release of Node that has dropped one.
 *
 * | field                              | used to                                                       |
 * | ---------------------------------- | ------------------------------------------------------------- |
 * | `_handle.fd`                       | write past the stream                                         |
 * | `_handle.useUserBuffer`, `onread`  | read past the stream                                          |
 * | `_handle.readStart`, `readStop`    | bound pipelined HTTP requests                                 |
 * | `_handle.getSession`               | read a certificate without `getPeerX509Certificate()`         |
 * | `_handle.verifyError`              | verify again a chain that OpenSSL has rejected                |
 * | `_sharedCreds`                     | accept a client's chain that ends in an intermediate CA       |
 * | `_parent`                          | drain a TLS connection, and find its guest (guests.ts)        |
 * | `_httpMessage`, `parser`           | serve an HTTP upgrade that is pipelined or has a body         |
 */
import type { EventEmitter } from "node:events";
import { Socket } from "node:net";
import type { Server as TlsServer } from "node:tls";
import { assert } from "../../base/assert.ts";

interface PrivateFields {
  readonly _handle?: unknown;
  readonly _parent?: unknown;
  readonly _httpMessage?: unknown;
  readonly _sharedCreds?: { readonly context?: unknown };
  readonly parser?: unknown;
}

function withMethods<T>(value: unknown, ...names: (keyof T)[]): T | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  return names.every((name) => typeof (value as T)[name] === "function") ? (value as T) : undefined;
}

/**
 * The socket's native handle, as an opaque value. It changes when the socket closes, before the descriptor can be
 * reused.
 */
export function handleOf(socket: Socket): unknown {
  return (socket as PrivateFields)._handle;
}

/** The handle's file descriptor, or -1 if there is none, as on Windows. */
export function descriptorOf(handle: unknown): number {
  if (typeof handle !== "object" || handle === null || !("fd" in handle)) return -1;
  return typeof handle.fd === "number" ? handle.fd : -1;
}

interface ReadControl {
  readonly reading?: boolean;
  readStart(): void;
  readStop(): void;
}

export function readControlOf(socket: Socket): ReadControl | undefined {
  return withMethods<ReadControl>(handleOf(socket), "readStart", "readStop");
}

/** The TLS session in OpenSSL's encoding. The public `getSession()` returns it in a wrapper. */
export function rawSessionOf(socket: Socket): Uint8Array | undefined {
  return withMethods<{ getSession(): Uint8Array | undefined }>(handleOf(socket), "getSession")?.getSession();
}

/**
 * The TLS handle. After a handshake, Node calls its `verifyError` for the result of OpenSSL's certificate verification.
 */
interface Verifier {
  verifyError?: () => Error | null | undefined;
}

export function verifierOf(socket: Socket): Verifier | undefined {
  return withMethods<Verifier>(handleOf(socket), "verifyError");
}

interface ServerContext {
  setAllowPartialTrustChain(): void;
}

export function serverContextOf(server: TlsServer): ServerContext | undefined {
  return withMethods<ServerContext>((server as PrivateFields)._sharedCreds?.context, "setAllowPartialTrustChain");
}

/** The TCP or Unix socket under a TLS socket. It still knows its address once both are closed. */
export function socketBelow(socket: Socket): Socket | undefined {
  return withMethods<Socket>((socket as PrivateFields)._parent, "destroy");
}

/** The HTTP response that is being written to the socket. */
export function currentResponseOf(socket: Socket): EventEmitter | undefined {
  return withMethods<EventEmitter>((socket as PrivateFields)._httpMessage, "emit");
}

interface HttpParser {
  onIncoming(request: { readonly upgrade: boolean }, keepAlive: boolean): number;
}

export function httpParserOf(socket: Socket): HttpParser | undefined {
  return withMethods<HttpParser>((socket as PrivateFields).parser, "onIncoming");
}

export interface ReadFields {
  readonly buffer: symbol;
  readonly callback: symbol;
}

/** Gives an accepted socket the `onread` option of `net.connect()`. Returns false if the socket is closed. */
export function setOnRead(
  socket: Socket,
  fields: ReadFields,
  buffer: Uint8Array,
  callback: (length: number, buffer: Uint8Array) => void,
): boolean {
  const handle = withMethods<{ useUserBuffer(buffer: Uint8Array): void }>(handleOf(socket), "useUserBuffer");
  if (handle === undefined) return false;
  const values = socket as unknown as Record<symbol, unknown>;
  values[fields.buffer] = buffer;
  values[fields.callback] = callback;
  handle.useUserBuffer(buffer);
  return true;
}

/** Finds the private symbols under which net.Socket stores the buffer and callback of its `onread` option. */
export function findReadFields(): ReadFields {
  const buffer = new Uint8Array(1);
  const callback = (): boolean => true;
  const probe = new Socket({ onread: { buffer, callback } } as ConstructorParameters<typeof Socket>[0]);
  const values = probe as unknown as Record<symbol, unknown>;
  const symbols = Object.getOwnPropertySymbols(probe);
  const bufferField = symbols.find((symbol) => values[symbol] === buffer);
  const callbackField = symbols.find((symbol) => values[symbol] === callback);
  probe.destroy();
  assert(bufferField !== undefined && callbackField !== undefined, "net.Socket stores onread under symbols");
  return { buffer: bufferField, callback: callbackField };
}
