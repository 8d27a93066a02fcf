/**
 * Ends a changed password's access to a standby before a snapshot has brought the new hash (ADR 0065).
 *
 * The source's auth revision shows that a password may have changed, but not whose. While it differs from the copy's,
 * or the source refuses the standby's own login, no token counts until its user has logged in again and the source has
 * accepted the password too. Only a password that matches the copy's hash is sent there, once for each auth revision,
 * so wrong guesses put no load on the source.
 */

import { latin1 } from "../../base/bytes.ts";
import { textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PasswordAuthority } from "../../etcd/member/roles.ts";
import type { CopyState } from "./copy-state.ts";
import { type CallParts, SourceCalls } from "./source-calls.ts";

const NO_RESPONSE = "etcdserver: the source's users have changed, and it has not confirmed this password; try again";

type Host = Pick<Member, "config" | "logger" | "onAuthChange" | "state">;

/** A state of the source's users. */
interface Sighting {
  /** Undefined if the source refuses the standby, and so does not tell. */
  readonly authRevision: number | undefined;
  endpoints: readonly string[];
  /** The requests to the source, by credential. */
  readonly checks: Map<string, Promise<boolean>>;
  readonly confirmed: Set<string>;
}

export class PasswordCheck implements PasswordAuthority {
  readonly #member: Host;
  readonly #copy: Pick<CopyState, "record">;
  readonly #parts: CallParts;
  /** The credentials of the copy that the source has refused. They stay refused when the source is gone. */
  readonly #refused: Set<string> = new Set();
  /** Undefined while there is no source to ask. */
  #sighting: Sighting | undefined = undefined;

  constructor(member: Host, copy: Pick<CopyState, "record">, parts: CallParts) {
    this.#member = member;
    this.#copy = copy;
    this.#parts = parts;
  }

  /** Records that the source responds at these URLs. `authRevision` is undefined if it has refused the standby. */
  saw(endpoints: readonly string[], authRevision: number | undefined): void {
    const { config, onAuthChange } = this.#member;
    if (config.followForgetProtection || this.#copy.record.phase !== "following") return;
    if (authRevision === this.#copy.record.authRevision) this.#refused.clear();
    if (authRevision !== undefined && authRevision === this.#sighting?.authRevision) {
      this.#sighting.endpoints = endpoints;
      return;
    }
    this.#sighting = { authRevision, endpoints, checks: new Map(), confirmed: new Set() };
    if (this.#doubt !== undefined) for (const listener of onAuthChange) listener();
  }

  /** The source is gone. The copy's passwords count again, or nobody could read the copy or promote it. */
  loseSource(): void {
    this.#sighting = undefined;
  }

  /** The source has turned out to have other data, so its refusals say nothing about the copy's users. */
  forgetSource(): void {
    this.loseSource();
    this.#refused.clear();
  }

  stands(username: string): boolean {
    const doubt = this.#doubt;
    if (doubt !== undefined) return doubt.confirmed.has(this.#credential(username));
    return this.#refused.size === 0 || !this.#refused.has(this.#credential(username));
  }

  confirm(username: string, password: string): Promise<boolean> {
    const doubt = this.#doubt;
    if (doubt === undefined) return Promise.resolve(this.stands(username));
    const credential = this.#credential(username);
    const check = async (): Promise<boolean> => {
      try {
        const asked = doubt.endpoints.map((endpoint) => this.#ask(endpoint, { name: username, password }));
        if (await Promise.any(asked)) {
          doubt.confirmed.add(credential);
          this.#refused.delete(credential);
          return true;
        }
      } catch {
        doubt.checks.delete(credential);
        throw textError(GrpcCode.Unavailable, NO_RESPONSE);
      }
      this.#refused.add(credential);
      this.#member.logger.warn("refused a password that the source no longer accepts", { user: username });
      return false;
    };
    if (!doubt.checks.has(credential)) doubt.checks.set(credential, check());
    return doubt.checks.get(credential)!;
  }

  /** The sighting, unless the copy has those users. */
  get #doubt(): Sighting | undefined {
    return this.#sighting?.authRevision === this.#copy.record.authRevision ? undefined : this.#sighting;
  }

  /** Names a user together with the copy's hash of its password, so that no result outlasts that hash. */
  #credential(username: string): string {
    const found = this.#member.state.auth.credential(username);
    return JSON.stringify([username, found.ok ? latin1(found.value.hash) : ""]);
  }

  /** Uses a new connection, because on the session's the response could queue after megabytes of a snapshot. */
  async #ask(endpoint: string, login: { readonly name: string; readonly password: string }): Promise<boolean> {
    const calls = new SourceCalls(endpoint, await this.#parts.dialer.dial(endpoint), this.#parts);
    return await calls.accepts(login).finally(() => calls.close());
  }
}
