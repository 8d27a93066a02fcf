/**
 * How users, roles and auth settings are stored in the database (etcd server/storage/schema/auth.go):
 *
 *   bucket      key              value
 *   auth        "authEnabled"    0x01 or 0x00
 *   auth        "authRevision"   big-endian 64 bit
 *   authUsers   user name        authpb.User
 *   authRoles   role name        authpb.Role
 */
import { assertSafeInteger } from "../../../base/assert.ts";
import { EMPTY_BYTES, utf8, utf8Text } from "../../../base/bytes.ts";
import { Role, User } from "../../../base/proto/generated/auth.ts";
import { type Backend, type BackendReader, BUCKET_KEY_BYTES_MAX, Bucket } from "../mvcc/backend.ts";

const ENABLED = "authEnabled";
const REVISION = "authRevision";

export function loadAuthEnabled(reader: BackendReader): boolean {
  const value = reader.get(Bucket.Auth, utf8(ENABLED));
  return value?.length === 1 && value[0] === 1;
}

/** Returns 0 for a database that has never had an auth store. */
export function loadAuthRevision(reader: BackendReader): number {
  const value = reader.get(Bucket.Auth, utf8(REVISION));
  if (value === undefined) return 0;
  const revision = Number(new DataView(value.buffer, value.byteOffset, value.byteLength).getBigUint64(0));
  assertSafeInteger(revision, "the auth revision on disk is out of range");
  return revision;
}

/** All users by name, in the order of the bucket. */
export function loadUsers(reader: BackendReader): Map<string, User> {
  const users = new Map<string, User>();
  reader.scan(Bucket.AuthUsers, EMPTY_BYTES, undefined, (key, value) => {
    users.set(utf8Text(key), User.decode(value.slice()));
  });
  return users;
}

/** All roles by name, in the order of the bucket. */
export function loadRoles(reader: BackendReader): Map<string, Role> {
  const roles = new Map<string, Role>();
  reader.scan(Bucket.AuthRoles, EMPTY_BYTES, undefined, (key, value) => {
    roles.set(utf8Text(key), Role.decode(value.slice()));
  });
  return roles;
}

/** User and role names are bucket keys, so bbolt's key size limit applies to them. */
export function isNameTooLong(name: string): boolean {
  return utf8(name).length > BUCKET_KEY_BYTES_MAX;
}

/** Keeps all auth records in memory, and writes each change to the backend in the caller's batch. */
export class AuthRecords {
  readonly #backend: Backend;
  readonly #users: Map<string, User>;
  readonly #roles: Map<string, Role>;
  #enabled: boolean;
  #revision: number;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#users = loadUsers(backend);
    this.#roles = loadRoles(backend);
    this.#enabled = loadAuthEnabled(backend);
    this.#revision = loadAuthRevision(backend);
  }

  get users(): ReadonlyMap<string, User> {
    return this.#users;
  }

  get roles(): ReadonlyMap<string, Role> {
    return this.#roles;
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  get revision(): number {
    return this.#revision;
  }

  setEnabled(enabled: boolean): void {
    this.#enabled = enabled;
    this.#backend.put(Bucket.Auth, utf8(ENABLED), Uint8Array.of(enabled ? 1 : 0));
  }

  raiseRevision(): void {
    this.#revision++;
    assertSafeInteger(this.#revision, "the auth revision is out of range");
    const value = new Uint8Array(8);
    new DataView(value.buffer).setBigUint64(0, BigInt(this.#revision));
    this.#backend.put(Bucket.Auth, utf8(REVISION), value);
  }

  putUser(user: User): void {
    this.#users.set(utf8Text(user.name), user);
    this.#backend.put(Bucket.AuthUsers, user.name, User.encode(user));
  }

  putRole(role: Role): void {
    this.#roles.set(utf8Text(role.name), role);
    this.#backend.put(Bucket.AuthRoles, role.name, Role.encode(role));
  }

  /** Returns false if the user does not exist. */
  deleteUser(name: string): boolean {
    if (!this.#users.delete(name)) return false;
    this.#backend.delete(Bucket.AuthUsers, utf8(name));
    return true;
  }

  /** Returns false if the role does not exist. */
  deleteRole(name: string): boolean {
    if (!this.#roles.delete(name)) return false;
    this.#backend.delete(Bucket.AuthRoles, utf8(name));
    return true;
  }
}
