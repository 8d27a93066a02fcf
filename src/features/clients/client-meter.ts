/**
 * Counts what the calls of one connection and user cost. The meter is cached on the connection, so a call needs no
 * lookup and no allocation.
 *
 * The time of reads, of applying writes and of sending watch events is measured. The rest is spent on batches of many
 * clients' calls (parsing, the log, socket writes), and is estimated from the numbers of calls and bytes.
 */

import type { ClientIdentity } from "../../base/client-load.ts";
import { clientKey } from "../../base/client-load.ts";
import type { RangeRequest, TxnRequest } from "../../base/proto/generated/rpc.ts";
import type { CallMeter, WritePosition } from "../../wire/grpc/call-meter.ts";
import type { ServerCall } from "../../wire/grpc/server-call.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";
import type { Ledger } from "./rules/ledger.ts";
import type { ResourceSampler } from "./rules/resource-sampler.ts";
import { Tally } from "./rules/tally.ts";

/** Names and user agents are cut to this length. */
export const TEXT_LENGTH_MAX = 128;

/** Estimates, in milliseconds. */
interface Prices {
  readonly call: number;
  readonly send: number;
  readonly sentByte: number;
}

const GRPC: Prices = { call: 0.006, send: 0.002, sentByte: 1e-6 };
/** The gateway also converts each message to JSON. */
const GATEWAY: Prices = { call: 0.08, send: 0.01, sentByte: 5e-6 };
const WRITE_MS = 0.008;
const WRITTEN_BYTE_MS = 2e-6;
const CONNECT_MS = 0.2;
const TLS_CONNECT_MS = 1;
const TINY_MS = 1e-6;

export interface Accounts {
  readonly ledger: Ledger;
  readonly sampler: ResourceSampler;
}

export class ClientMeter implements CallMeter {
  tally: Tally;
  readonly #accounts: Accounts;
  readonly #prices: Prices;
  /** The meter of the user who called last on this connection. */
  #user: ClientMeter | undefined = undefined;
  #username: string | undefined = undefined;
  /** The cost of connecting. It is counted with the first call, whose user is known only later. */
  #connectMs = 0;

  private constructor(accounts: Accounts, identity: ClientIdentity, prices: Prices) {
    this.tally = new Tally(identity, clientKey(identity));
    this.#accounts = accounts;
    this.#prices = prices;
  }

  /** Returns the meter for a call whose user is not known yet. */
  static of(call: ServerCall, accounts: Accounts): ClientMeter {
    const { gatewayConnection } = call;
    const connection = gatewayConnection ?? call.connection;
    const cached = connection.meter instanceof ClientMeter ? connection.meter : undefined;
    const prices = gatewayConnection === undefined ? GRPC : GATEWAY;
    // A gRPC connection has one user agent. An HTTP proxy sends the requests of many clients on one connection.
    if (cached !== undefined && prices === GRPC && cached.#prices === GRPC) return cached;
    const userAgent = (call.metadata(prices === GRPC ? "user-agent" : "grpcgateway-user-agent") ?? "").slice(
      0,
      TEXT_LENGTH_MAX,
    );
    if (cached !== undefined && cached.#prices === prices && cached.tally.identity.userAgent === userAgent)
      return cached;
    const meter = new ClientMeter(accounts, identityOf(connection, shortened(userAgent)), prices);
    if (cached === undefined) meter.#connectMs = connection.tls === undefined ? CONNECT_MS : TLS_CONNECT_MS;
    connection.meter = meter;
    return meter;
  }

  /** Returns the client that made the connection's latest call. */
  static clientOf(connection: ConnectionInfo): Pick<Tally, "identity" | "key"> {
    const { meter } = connection;
    if (meter instanceof ClientMeter) return (meter.#user ?? meter).tally;
    const identity = identityOf(connection, "");
    return { identity, key: clientKey(identity) };
  }

  forUser(username: string): CallMeter {
    if (username !== this.#username) {
      const identity = { ...this.tally.identity, name: shortened(username) };
      const user = new ClientMeter(this.#accounts, identity, this.#prices);
      // A stream identifies its caller again for each request.
      user.#user = user;
      user.#username = username;
      user.#connectMs = this.#connectMs;
      this.#connectMs = 0;
      this.#user = user;
      this.#username = username;
    }
    return this.#user!;
  }

  sent(bytes: number): void {
    this.#spend(this.#prices.send + bytes * this.#prices.sentByte).sentBytes += bytes;
  }

  finished(): void {
    this.#spend(this.#prices.call + this.#connectMs).calls++;
    this.#connectMs = 0;
  }

  read(): void {
    this.#spend(TINY_MS).reads++;
  }

  wrote(applyMs: number, { field, start, end }: WritePosition, entry: Uint8Array): void {
    const ms = applyMs + WRITE_MS + (end - start) * WRITTEN_BYTE_MS;
    this.#spend(ms).writes++;
    const { sampler } = this.#accounts;
    const weight = sampler.weigh(ms);
    if (weight > 0) this.#addResource(sampler.nameOfWrite(field, entry.subarray(start, end)), weight * ms);
  }

  worked(ms: number, request?: RangeRequest | TxnRequest): void {
    this.#spend(ms + TINY_MS);
    if (request === undefined) return;
    const { sampler } = this.#accounts;
    const weight = sampler.weigh(ms);
    if (weight > 0) this.#addResource(sampler.nameOfRequest(request), weight * (ms + this.#prices.call));
  }

  /** `ms` must be positive, because the ledger takes a tally without time for empty. */
  #spend(ms: number): Tally {
    if (!this.tally.isActive) this.tally = this.#accounts.ledger.activate(this.tally);
    const { tally } = this;
    tally.busyMs += ms;
    return tally;
  }

  #addResource(resource: string | undefined, ms: number): void {
    if (resource !== undefined) this.tally.addResource(resource, ms);
  }
}

function identityOf({ remoteAddress, tls }: ConnectionInfo, userAgent: string): ClientIdentity {
  const name = tls?.authorized === true ? shortened(tls.peerCommonName) : "";
  return { name, address: remoteAddress.replace(/:\d+$/, ""), userAgent };
}

/** Copies the start of the text, because a slice would keep all of it in memory. */
function shortened(text: string): string {
  return text.length < TEXT_LENGTH_MAX ? text : text.slice(0, TEXT_LENGTH_MAX).split("").join("");
}
