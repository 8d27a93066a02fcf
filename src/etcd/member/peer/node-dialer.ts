/**
 * The peer dialer on top of node:http and node:https. Connections are kept alive and reused. The TLS material is
 * fetched before each request, so that new certificates take effect without a restart (Go reads the files at each
 * handshake). Raft streams over TCP bypass node:http (stream-exchange.ts).
 */
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
} from "node:http";
import { Agent as HttpsAgent, request as httpsRequest, type RequestOptions as TlsRequestOptions } from "node:https";
import { isIP, type Socket } from "node:net";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ipv4Localhost, tlsServerName } from "../../../base/go/go-address.ts";
import { isSecure, parseGoUrl } from "../../../base/go/go-url.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { headerOf } from "../../../wire/http/http-exchange.ts";
import { type LookupSettings, withHostLookup } from "../../../wire/socket/host-lookup.ts";
import { type DialTls, useSecondOpinionForRequest } from "../../../wire/socket/second-opinion.ts";
import { InputBuffer } from "../../../wire/socket/socket-input.ts";
import { limitConnecting } from "./connect-limits.ts";
import { dialFailure } from "./dial-failure.ts";
import {
  DialError,
  type Dialed,
  type DialRequest,
  type DialResponse,
  IDLE_CONNECTION_MS,
  type PeerDialer,
} from "./dialer.ts";
import { gatheredBody } from "./gathered-body.ts";
import { type DialSource, StreamExchange } from "./stream-exchange.ts";

export interface NodeDialerOptions {
  readonly clock: Clock;
  /**
   * The timeout for the TCP connection. The name lookup and the TLS handshake each have a separate timeout of ten
   * seconds.
   */
  readonly dialTimeoutMs: number;
  /**
   * Returns the key, certificate, CAs and checks for https URLs. It is called before each request, and must return the
   * same object until something changes. If it throws, the request fails. Default: the system's CAs and no client
   * certificate.
   */
  readonly tls?: (() => DialTls) | undefined;
  /** The local address to connect from (feature SetMemberLocalAddr). */
  readonly localAddress?: string | undefined;
}

/** TCP keepalive for a request with a streamed body, as in Go, because the peer may take minutes to respond. */
const LONG_REQUEST_KEEPALIVE_MS = 15_000;

export class NodeDialer implements PeerDialer {
  readonly #options: NodeDialerOptions;
  readonly #plain: HttpAgent;
  readonly #input = new InputBuffer();
  readonly #source: DialSource | undefined;
  #secure: HttpsAgent | undefined;
  #material: DialTls | undefined;

  constructor(options: NodeDialerOptions) {
    this.#options = options;
    this.#plain = new HttpAgent({ keepAlive: true, timeout: IDLE_CONNECTION_MS });
    const { localAddress } = options;
    this.#source = localAddress === undefined ? undefined : { localAddress, family: isIP(localAddress) };
  }

  dial(request: DialRequest): Dialed {
    if (request.isStream === true && /^https?:/.test(request.url)) {
      const stream = this.#dialStream(request);
      if (stream !== undefined) return stream;
    }
    return new NodeExchange(
      request,
      (onResponse) => withHostLookup((byName) => this.#open(request, byName, onResponse)),
      this.#options,
    );
  }

  close(): void {
    this.#plain.destroy();
    this.#secure?.destroy();
  }

  /**
   * Opens a Raft stream. Returns undefined for an invalid URL or unusable TLS files, so that the node:http path reports
   * the error.
   */
  #dialStream({ url, method, headers, onStep }: DialRequest): Dialed | undefined {
    const parsed = parseGoUrl(url);
    if (!parsed.ok || Number(parsed.url.port) > 0xffff) return undefined;
    const { host, hostname, port, path } = parsed.url;
    let tls: DialTls | undefined;
    try {
      if (isSecure(parsed.url)) tls = { servername: tlsServerName(hostname), ...this.#secureAgent().material };
    } catch {
      return undefined;
    }
    const defaultPort = tls === undefined ? 80 : 443;
    const fields = Object.entries({ Host: host, ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
    const target = {
      host: ipv4Localhost(hostname),
      port: port === "" ? defaultPort : Number(port),
      tls,
      source: this.#source,
      head: `${method} ${path === "" ? "/" : path} HTTP/1.1\r\n${fields.join("")}\r\n`,
      onStep,
    };
    return new StreamExchange(target, { ...this.#options, input: this.#input });
  }

  #open(request: DialRequest, byName: LookupSettings, onResponse: (response: IncomingMessage) => void): ClientRequest {
    const parsed = parseGoUrl(request.url);
    if (!parsed.ok) throw new DialError(parsed.reason);
    const { scheme, host, hostname, port, path } = parsed.url;
    const { body, method, headers } = request;
    const known = body instanceof Uint8Array ? { "Content-Length": String(body.length) } : {};
    const secure = isSecure(parsed.url);
    const options: RequestOptions = {
      method,
      path: path === "" ? "/" : path,
      headers: { Host: host, ...headers, ...known },
      ...(scheme === "unix" || scheme === "unixs"
        ? { socketPath: host }
        : { host: ipv4Localhost(hostname), port: port === "" ? (secure ? 443 : 80) : port, ...byName }),
      ...this.#source,
    };
    // A streamed body gets a new connection, because the receiver's fast path (upload.ts) applies only to a
    // connection's first request.
    const isOwn = body !== undefined && !(body instanceof Uint8Array);
    if (!secure) return httpRequest({ ...options, agent: isOwn ? false : this.#plain }, onResponse);
    const tls = this.#secureAgent();
    const secureOptions: TlsRequestOptions = {
      servername: tlsServerName(hostname),
      ...tls.material,
      ...options,
      agent: isOwn ? false : tls.agent,
    };
    const opened = httpsRequest(secureOptions, onResponse);
    // The agent sets `noDelay`, but node:tls ignores that option. With Nagle's algorithm, a write would wait up to 40
    // ms for the previous write's ACK.
    opened.setNoDelay(true);
    return useSecondOpinionForRequest(opened, tls.material.secondOpinion);
  }

  /**
   * Returns the HTTPS agent for the current TLS material. When the material changes, the old agent's connections are
   * closed once they are idle.
   */
  #secureAgent(): { agent: HttpsAgent; material: DialTls } {
    const material = this.#options.tls?.() ?? this.#material ?? {};
    if (this.#secure === undefined || material !== this.#material) {
      const before = this.#secure;
      this.#material = material;
      // As in etcd, TLS sessions are not resumed. A resumed session would have no certificates for our own chain
      // verification (second-opinion.ts).
      const pooling = { keepAlive: true, timeout: IDLE_CONNECTION_MS, maxCachedSessions: 0 };
      // Node 26 reuses a connection only if its identity check belongs to the agent, not to the request.
      const { checkServerIdentity } = material;
      this.#secure = new HttpsAgent({ ...pooling, ...(checkServerIdentity && { checkServerIdentity }) });
      if (before !== undefined)
        for (const sockets of Object.values(before.freeSockets)) for (const s of sockets ?? []) s.destroy();
    }
    return { agent: this.#secure, material };
  }
}

class NodeExchange implements Dialed {
  readonly response: Promise<DialResponse>;
  #request: ClientRequest | undefined;
  #reason: string | undefined;

  constructor(
    request: DialRequest,
    open: (onResponse: (response: IncomingMessage) => void) => ClientRequest,
    options: NodeDialerOptions,
  ) {
    this.response = new Promise((resolve, reject) => {
      let hasResponse = false;
      const fail = (cause: unknown): void => {
        if (hasResponse) return;
        if (this.#reason !== undefined) reject(new DialError(this.#reason, { cause }));
        else reject(cause instanceof DialError ? cause : dialFailure(cause, hasNewTlsConnection(this.#request)));
      };
      let opened: ClientRequest;
      try {
        opened = open((response) => {
          hasResponse = true;
          resolve(new NodeResponse(response, () => this.#reason));
        });
      } catch (error) {
        fail(error);
        return;
      }
      this.#request = opened;
      opened.on("error", fail);
      opened.on("close", () => {
        if (!hasResponse) fail(new DialError("the connection ended without a response"));
      });
      const { body, onStep } = request;
      opened.on("socket", (socket: Socket) =>
        limitConnecting(socket, opened.host, options, { onTimeout: (reason) => this.abort(reason), onStep }),
      );
      if (body === undefined) opened.end();
      else if (body instanceof Uint8Array) opened.end(body);
      else {
        opened.on("socket", (socket: Socket) => socket.setKeepAlive(true, LONG_REQUEST_KEEPALIVE_MS));
        pump(opened, body).catch((error: unknown) => this.abort(reasonOf(error)));
      }
    });
    // Avoid an unhandled rejection: a caller that aborts might not await the response.
    this.response.catch(ignore);
  }

  abort(reason: string): void {
    this.#reason ??= reason;
    this.#request?.destroy();
  }
}

function hasNewTlsConnection(request: ClientRequest | undefined): boolean {
  return request !== undefined && !request.reusedSocket && request.socket !== null && "encrypted" in request.socket;
}

function ignore(): void {
  // Deliberately empty: a caller that awaits the `response` promise still sees the error.
}

/**
 * Writes a streamed body. Each chunk has reached the kernel before the next is requested, so the source may reuse its
 * buffer.
 */
async function pump(request: ClientRequest, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  let wake = ignore;
  request.on("close", () => wake());
  for await (const chunk of chunks) {
    if (request.destroyed) return;
    await new Promise<void>((resolve) => {
      wake = resolve;
      request.write(chunk, () => resolve());
    });
  }
  request.end();
}

class NodeResponse implements DialResponse {
  readonly status: number;
  readonly #message: IncomingMessage;
  readonly #abortReason: () => string | undefined;

  constructor(message: IncomingMessage, abortReason: () => string | undefined) {
    this.status = message.statusCode ?? 0;
    this.#message = message;
    this.#abortReason = abortReason;
  }

  header(name: string): string | undefined {
    return headerOf(this.#message, name);
  }

  body(bytesMax: number): Promise<Uint8Array> {
    return gatheredBody(this, bytesMax, () => this.#message.destroy());
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#message;
    } catch (cause) {
      throw new DialError(this.#abortReason() ?? "the connection was lost", { cause });
    }
  }

  stream(onChunk: (chunk: Uint8Array) => void, onEnd: (error: DialError | undefined) => void): void {
    const message = this.#message;
    let failure: Error | undefined;
    message.on("data", onChunk);
    message.on("error", (error) => {
      failure = error;
    });
    message.on("close", () => {
      if (message.complete && failure === undefined) onEnd(undefined);
      else
        onEnd(new DialError(this.#abortReason() ?? failure?.message ?? "the connection was lost", { cause: failure }));
    });
  }
}
