/**
 * The transport layer of `Source` (`source.ts`), through which a standby reads the cluster that it replicates. It logs
 * in, sets a deadline on every call, and checks that all responses come from the same cluster.
 */

import { idHex } from "../../base/bytes.ts";
import { ETCD_ERRORS, type EtcdErrorName } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock } from "../../base/io/clock.ts";
import { AuthService, type ResponseHeader } from "../../base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { type BodyRequest, responseBody } from "../../wire/client/response-body.ts";
import { SourceChanged, SourceRefusal } from "./follow-errors.ts";
import { STALL_MS } from "./rules/source-budget.ts";
import type { SourceDialer, SourceLink } from "./source-link.ts";

export const READ_TIMEOUT_MS = 5000;
/** The timeouts for the retries of a small request whose response is queued behind other data on the connection. */
const CONGESTED_TIMEOUTS_MS = [60_000, 300_000];
/**
 * A call that timed out counts as congested if this many bytes arrived meanwhile. Responses to small requests alone add
 * up to less.
 */
const CONGESTED_BYTES_MIN = 16_000;

const TOKEN_ERRORS: readonly EtcdErrorName[] = ["InvalidAuthToken", "AuthOldRevision", "UserEmpty"];
const LOGIN_ERRORS: readonly EtcdErrorName[] = ["AuthFailed", "AuthNoPasswordUser"];
const CREDENTIAL_ERRORS: readonly EtcdErrorName[] = ["AuthFailed", "PermissionDenied", "UserEmpty", "UserNotFound"];
/**
 * The Maintenance service of etcd 3.5 returns the raw messages of its auth package instead of the usual gRPC errors.
 */
const UNTRANSLATED: Partial<Record<EtcdErrorName, string>> = {
  InvalidAuthToken: "auth: invalid auth token",
  AuthOldRevision: "auth: revision in header is old",
  UserEmpty: "auth: user name is empty",
  UserNotFound: "auth: user not found",
  PermissionDenied: "auth: permission denied",
};

export interface CallParts {
  readonly clock: Clock;
  readonly dialer: SourceDialer;
  /** The user to log in as. Empty if a client certificate identifies the user, or if no login is needed. */
  readonly user: string;
}

interface UnaryOptions {
  readonly timeoutMs?: number;
  /**
   * If true (the default), a member without a leader rejects the call. Such a member would otherwise send neither
   * events nor an error.
   */
  readonly needsLeader?: boolean;
}

export class SourceCalls {
  readonly endpoint: string;
  /** The highest revision seen in any response header. */
  revision = 0;
  readonly #parts: CallParts;
  readonly #link: SourceLink;
  #login: Readonly<Record<string, string>> = {};
  #clusterId = 0n;
  #queuedCalls = 0;
  #change: SourceChanged | undefined = undefined;

  constructor(endpoint: string, link: SourceLink, parts: CallParts) {
    this.endpoint = endpoint;
    this.#link = link;
    this.#parts = parts;
  }

  /** True while a response is queued behind other data on a slow connection. */
  get isCongested(): boolean {
    return this.#queuedCalls > 0;
  }

  close(): void {
    this.#link.close();
  }

  /** Closes the connection, so that all pending and future calls fail with the returned error. */
  changed(reason: string): SourceChanged {
    this.#change ??= new SourceChanged(`the source has changed behind ${this.endpoint}: ${reason}`);
    this.close();
    return this.#change;
  }

  /** Records a response header's revision. Throws SourceChanged if the header is from another cluster. */
  observe({ clusterId, revision }: ResponseHeader): void {
    this.#clusterId ||= clusterId;
    if (clusterId !== 0n && clusterId !== this.#clusterId) throw this.changed(`it is cluster ${idHex(clusterId)} now`);
    this.revision = Math.max(this.revision, revision);
  }

  async logIn(): Promise<void> {
    const { dialer, user } = this.#parts;
    if (user === "") return;
    try {
      const request = { name: user, password: dialer.password() };
      const { token } = await this.#send(AuthService.authenticate, request, { login: {} });
      this.#login = { token };
    } catch (error) {
      if (!isError(error, ["AuthNotEnabled"])) throw this.#translateError(error);
      this.#login = {};
    }
  }

  /** Whether the source admits a client with this login. */
  async accepts(request: { readonly name: string; readonly password: string }): Promise<boolean> {
    try {
      await this.#send(AuthService.authenticate, request, { login: {} });
      return true;
    } catch (error) {
      if (!isError(error, [...LOGIN_ERRORS, "AuthNotEnabled"])) throw error;
      return !isError(error, LOGIN_ERRORS);
    }
  }

  async unary<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Init<Q>,
    options: UnaryOptions = {},
  ): Promise<R> {
    try {
      return await this.#send(method, request, options).catch(async (error: unknown) => {
        if (!isError(error, TOKEN_ERRORS)) throw error;
        await this.logIn();
        return await this.#send(method, request, options);
      });
    } catch (error) {
      throw this.#translateError(error);
    }
  }

  async *body(request: Omit<BodyRequest, "metadata">): AsyncGenerator<Uint8Array> {
    const metadata = { hasleader: "true", ...this.#login };
    try {
      yield* responseBody(this.#link, this.#parts.clock, { stallMs: STALL_MS, ...request, metadata });
    } catch (error) {
      throw this.#translateError(error);
    }
  }

  async #send<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Init<Q>,
    options: UnaryOptions & { readonly login?: Readonly<Record<string, string>> },
  ): Promise<R> {
    const { timeoutMs, needsLeader = true, login = this.#login } = options;
    const metadata = needsLeader ? { hasleader: "true", ...login } : login;
    const link = this.#link;
    const send = (ms: number, [nextMs, ...laterMs]: readonly number[]): Promise<Uint8Array> => {
      const bytesBefore = link.receivedBytes ?? 0;
      const sent = link.unary(method.path, method.request.encode(request), { timeoutMs: ms, metadata });
      return sent.catch((error: unknown) => {
        // On a slow connection, a response can queue behind megabytes of a snapshot or a watch, even a cancelled one.
        const isCongested = (link.receivedBytes ?? 0) - bytesBefore >= CONGESTED_BYTES_MIN;
        const isLate = error instanceof GrpcError && error.code === GrpcCode.DeadlineExceeded;
        if (nextMs === undefined || !isLate || !isCongested) throw error;
        this.#queuedCalls++;
        return send(nextMs, laterMs).finally(() => this.#queuedCalls--);
      });
    };
    const bytes = await (timeoutMs === undefined ? send(READ_TIMEOUT_MS, CONGESTED_TIMEOUTS_MS) : send(timeoutMs, []));
    const response = method.response.decode(bytes);
    const { header } = response as { readonly header?: ResponseHeader };
    if (header !== undefined) this.observe(header);
    return response;
  }

  #translateError(error: unknown): unknown {
    if (this.#change !== undefined) return this.#change;
    if (!(error instanceof GrpcError)) return error;
    const responseText = `${this.endpoint} responds "${error.details}"`;
    if (error.code === GrpcCode.Unimplemented)
      return new SourceRefusal(`${responseText}, so it is no client URL of etcd: check --follow`, { cause: error });
    if (!isError(error, CREDENTIAL_ERRORS)) return error;
    const advice = "give a user with the root role, by --join-user and --join-password-file or by --join-cert";
    return new SourceRefusal(`${responseText}: ${advice}`, { cause: error });
  }
}

/** True if `error` is one of the named etcd errors. They can be distinguished only by their messages. */
function isError(error: unknown, names: readonly EtcdErrorName[]): boolean {
  if (!(error instanceof GrpcError)) return false;
  return names.some((name) => ETCD_ERRORS[name].message === error.details || UNTRANSLATED[name] === error.details);
}

export function unlessCompacted<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => (isError(error, ["Compacted"]) ? undefined : Promise.reject(error)));
}

/** Resolves to undefined if the user or role that the call asks for does not exist. */
export function unlessDeleted<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => {
    const cause = error instanceof SourceRefusal ? error.cause : error;
    return isError(cause, ["UserNotFound", "RoleNotFound"]) ? undefined : Promise.reject(error);
  });
}
