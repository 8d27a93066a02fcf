/**
 * The receiving end of a Raft stream. It dials the peer's stream endpoint, delivers the messages that arrive, and
 * redials when the connection closes, at most every 100 ms. A connection that is silent for the read timeout (5 s) is
 * considered dead, because the sender's link heartbeats are more frequent.
 * Source of behaviour: etcd rafthttp/stream.go (streamReader).
 */
import { idHex, utf8Text } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { sleep } from "../../../base/io/clock.ts";
import type { Message } from "../../raft/types.ts";
import { DialError, type Dialed, type DialResponse } from "./dialer.ts";
import { isLinkHeartbeat } from "./format/peer-message.ts";
import { MemberRemovedError, PeerResponseError } from "./peer-error.ts";
import { requestHeaders, speaksStreams } from "./peer-headers.ts";
import type { PeerLink } from "./peer-link.ts";
import type { PeerSearch } from "./peer-search.ts";
import { StallWatch } from "./stall-watch.ts";
import { MESSAGE_STREAM, type StreamKind } from "./stream-kind.ts";

const REDIAL_MS = 100;
const REFUSAL_BYTES_MAX = 4096;
/**
 * An incomplete message must arrive at this rate (16 kbit/s) or faster, or the read timeout applies. If a proxy has
 * dropped the end of a message, the following heartbeats would be read as its content, and keep the connection alive
 * for hours. DIVERGES: etcd keeps waiting (ADR 0059).
 */
const BYTES_PER_MS_MIN = 2;

export interface StreamReaderLink extends PeerLink {
  readonly kind: StreamKind;
  /** Coordinates redialing with the peer's other stream (peer-search.ts). */
  readonly search: PeerSearch;
  /** Called for each message except link heartbeats. */
  readonly onMessage: (message: Message) => void;
  /** Called with the health report in a link heartbeat. */
  readonly onReport?: (report: Uint8Array) => void;
}

export class StreamReader {
  readonly #link: StreamReaderLink;
  #dialed: Dialed | undefined;
  #stopped = false;

  /** Starts dialing immediately. */
  constructor(link: StreamReaderLink) {
    this.#link = link;
    link.logger.info("started stream reader with remote peer", this.#fields());
    void this.#run();
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#dialed?.abort("stopped");
    this.#link.search.end();
  }

  /** Dials and reads in a loop until stopped. Never rejects. */
  async #run(): Promise<void> {
    const { clock, logger } = this.#link;
    while (!this.#stopped) {
      const startMs = clock.now();
      await this.#session();
      const waitMs = startMs + REDIAL_MS - clock.now();
      if (waitMs > 0 && !this.#stopped) await sleep(clock, waitMs);
    }
    logger.info("stopped stream reader with remote peer", this.#fields());
  }

  async #session(): Promise<void> {
    const { kind, picker, status, logger, search, onRemoved, onUnreachable } = this.#link;
    const base = picker.pick();
    let response: DialResponse;
    try {
      response = await this.#dial(base);
    } catch (error) {
      if (this.#stopped) return;
      if (error instanceof MemberRemovedError) onRemoved();
      status.deactivate(kind.name, "dial", reasonOf(error));
      if (!(error instanceof DialError && error.isUnconnected)) return search.end();
      if (error.isPortClosed && !search.isPortClosed) onUnreachable();
      return search.refused(this, error);
    }
    if (this.#stopped) return;
    search.end();
    status.activate();
    logger.info("established TCP streaming connection with remote peer", this.#fields());
    if (kind === MESSAGE_STREAM) picker.streaming = base;
    const failure = await this.#receive(response);
    if (kind === MESSAGE_STREAM) picker.streaming = undefined;
    logger.warn("lost TCP streaming connection with remote peer", {
      ...this.#fields(),
      error: failure ?? "EOF",
    });
    if (failure !== undefined && !this.#stopped) status.deactivate(kind.name, "read", failure);
  }

  /** Resolves to the response once the peer has accepted the stream. */
  async #dial(base: string): Promise<DialResponse> {
    const { kind, local, peerId, dialer, picker, clock, timeouts } = this.#link;
    const dialed = dialer.dial({
      method: "GET",
      url: `${base}${kind.path}/${idHex(local.memberId)}`,
      headers: { ...requestHeaders(local), "X-Raft-To": idHex(peerId) },
      body: undefined,
      isStream: true,
      onStep: () => watch.touch(),
    });
    this.#dialed = dialed;
    const watch = new StallWatch(clock, timeouts.readMs, () => dialed.abort("read deadline exceeded"));
    try {
      const response = await dialed.response;
      const refusal = await this.#refusal(response);
      if (refusal === undefined) return response;
      throw refusal;
    } catch (error) {
      picker.unreachable(base);
      dialed.abort("refused");
      throw error;
    } finally {
      watch.stop();
    }
  }

  async #refusal(response: DialResponse): Promise<Error | undefined> {
    const { local, peerId, logger } = this.#link;
    const ids = { "local-member-id": idHex(local.memberId), "remote-peer-id": idHex(peerId) };
    if (!speaksStreams(response.header("x-server-version")))
      return new PeerResponseError(response.status, "unsupported stream type");
    switch (response.status) {
      case 200:
        return undefined;
      case 410:
        return new MemberRemovedError();
      case 404:
        return new PeerResponseError(404, `peer ${idHex(peerId)} failed to find local node ${idHex(local.memberId)}`);
      case 412: {
        const reason = utf8Text(await response.body(REFUSAL_BYTES_MAX)).trimEnd();
        if (reason === "incompatible version")
          logger.warn("request sent was ignored by remote peer due to server version incompatibility", {
            ...ids,
            error: reason,
          });
        else if (reason === "cluster ID mismatch")
          logger.warn("request sent was ignored by remote peer due to cluster ID mismatch", {
            ...ids,
            "remote-peer-cluster-id": response.header("x-etcd-cluster-id") ?? "",
            "local-member-cluster-id": idHex(local.clusterId),
            error: reason,
            "next-step":
              "check the peer URLs. If a restore or a recovery has missed one of the two, run the command that was printed for it. " +
              "If one formed its own cluster by mistake, start that one on an empty data directory with --join",
          });
        return new PeerResponseError(412, reason);
      }
      default:
        return new PeerResponseError(response.status, `unhandled http status ${response.status}`);
    }
  }

  /**
   * Delivers messages until the stream ends. Resolves to an error text, or to undefined if the peer closed the stream
   * cleanly.
   */
  #receive(response: DialResponse): Promise<string | undefined> {
    const { kind, local, peerId, clock, timeouts, counters, onMessage, onReport } = this.#link;
    const dialed = this.#dialed!;
    const decoder = kind.createDecoder(local.memberId, peerId);
    const messages: Message[] = [];
    return new Promise((resolve) => {
      let malformed: string | undefined;
      let bytesSinceProgress = 0;
      const watch = new StallWatch(clock, timeouts.readMs, () => dialed.abort("read deadline exceeded"));
      response.stream(
        (chunk) => {
          if (this.#stopped || malformed !== undefined) return;
          counters.receivedBytes += chunk.length;
          malformed = decoder.push(chunk, messages);
          bytesSinceProgress += chunk.length;
          if (messages.length > 0 || bytesSinceProgress >= timeouts.readMs * BYTES_PER_MS_MIN) {
            bytesSinceProgress = 0;
            watch.touch();
          }
          for (const message of messages)
            if (!isLinkHeartbeat(message)) onMessage(message);
            else if (message.context.length > 0) onReport?.(message.context);
          messages.length = 0;
          if (malformed !== undefined) {
            counters.receivedFailures++;
            dialed.abort(malformed);
          }
        },
        (error: DialError | undefined) => {
          watch.stop();
          resolve(malformed ?? error?.message);
        },
      );
    });
  }

  #fields(): Record<string, string> {
    const { kind, local, peerId } = this.#link;
    return {
      "stream-reader-type": kind.name,
      "local-member-id": idHex(local.memberId),
      "remote-peer-id": idHex(peerId),
    };
  }
}
