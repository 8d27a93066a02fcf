/**
 * Users, roles and what they may do. Changes come from committed entries only, in log order, and are written to the
 * backend in the caller's batch. Requests are checked against them in `access-checks.ts`.
 *
 * - Each change raises the auth revision by one, except enabling. A request that was authorized at an older revision is
 *   refused (AuthOldRevision): tokens are checked before a proposal, permissions when it is applied.
 * - While authentication is on, user and role `root` cannot be deleted.
 *
 * Source of behaviour: etcd server/auth/store.go.
 */
import { compareBytes, EMPTY_BYTES, equalBytes, utf8, utf8Text } from "../../base/bytes.ts";
import type { EtcdErrorName } from "../../base/errors/etcd-error.ts";
import { goSort } from "../../base/go/go-sort.ts";
import { base64Bytes } from "../../proto/base64.ts";
import { Permission, PermissionType, Role, User, UserAddOptions } from "../../proto/generated/auth.ts";
import type { AuthUserAddRequest, AuthUserChangePasswordRequest } from "../../proto/generated/rpc.ts";
import type { Backend } from "../mvcc/backend.ts";
import { AccessChecks, type Refusal } from "./access-checks.ts";
import { type AuthInfo, ROOT } from "./auth-info.ts";
import { AuthRecords, isNameTooLong } from "./auth-records.ts";
import { isValidPermissionRange } from "./permitted-ranges.ts";

/** What must happen to tokens and passwords when the store changes; the shell keeps both. */
export interface TokenKeeper {
  /** Authentication was switched on. */
  enable(): void;
  /** Authentication was switched off: all tokens are void. */
  disable(): void;
  /** The user's tokens are void: it was deleted or has another password. */
  invalidateUser(username: string): void;
  /** Makes the token `prefix.index` the user's; "" where tokens are not kept (JWT). */
  assign(username: string, prefix: string, index: number): string;
  /**
   * Hashes a password that stands in clear in the log. Only etcd before 3.5 wrote such entries; members that replay one
   * get different salts, as they do in etcd.
   */
  hashLegacyPassword(password: string): Uint8Array;
}

/** What the password check of a login needs to know of a user. */
export interface StoredCredential {
  readonly hash: Uint8Array;
  readonly revision: number;
}

const EVERYTHING: Permission = Permission.create({
  permType: PermissionType.READWRITE,
  key: EMPTY_BYTES,
  rangeEnd: Uint8Array.of(0),
});

export class AuthStore {
  /** What callers may do. The same object after {@link recover}. */
  readonly access: AccessChecks;
  readonly #tokens: TokenKeeper;
  #records: AuthRecords;
  #withdrawals: number;

  /** Reads the backend; a file without an auth revision gets revision 1 (in the caller's batch). */
  constructor(backend: Backend, tokens: TokenKeeper) {
    this.#tokens = tokens;
    this.#records = new AuthRecords(backend);
    this.access = new AccessChecks(this.#records);
    this.#withdrawals = 0;
    if (this.enabled) tokens.enable();
    if (this.revision === 0) this.#commit();
  }

  /**
   * Replaces everything by what another backend holds: after a snapshot. The changes that lie in it are never applied
   * here, but end the same tokens.
   * DIVERGES: etcd's follower goes on to take the tokens of a replaced password.
   */
  recover(backend: Backend): void {
    const before = this.#records.users;
    this.#records = new AuthRecords(backend);
    this.access.follow(this.#records);
    this.#withdrawals++;
    for (const [name, { password }] of before) {
      const user = this.#records.users.get(name);
      if (user === undefined || !equalBytes(user.password, password)) this.#tokens.invalidateUser(name);
    }
    if (this.enabled) this.#tokens.enable();
    else this.#tokens.disable();
  }

  get enabled(): boolean {
    return this.#records.enabled;
  }

  get revision(): number {
    return this.#records.revision;
  }

  /**
   * Counts the changes after which somebody may be refused what was allowed before. Of this member only, and not
   * stored.
   */
  get withdrawals(): number {
    return this.#withdrawals;
  }

  // Switches.

  enable(): Refusal {
    if (this.enabled) return undefined;
    const root = this.#records.users.get(ROOT);
    if (root === undefined) return "RootUserNotExist";
    if (!root.roles.includes(ROOT)) return "RootRoleNotExist";
    this.#records.setEnabled(true);
    this.#withdrawals++;
    this.#tokens.enable();
    return undefined;
  }

  disable(): void {
    if (!this.enabled) return;
    this.#records.setEnabled(false);
    this.#commit();
    this.#tokens.disable();
  }

  // Logins.

  /** The hash to check a password against; a refusal for unknown users and those without a password. */
  credential(
    username: string,
  ): { readonly ok: true; readonly value: StoredCredential } | { readonly ok: false; readonly refusal: EtcdErrorName } {
    if (!this.enabled) return { ok: false, refusal: "AuthNotEnabled" };
    const user = this.#records.users.get(username);
    if (user === undefined) return { ok: false, refusal: "AuthFailed" };
    if (user.options?.noPassword) return { ok: false, refusal: "AuthNoPasswordUser" };
    return { ok: true, value: { hash: user.password, revision: this.revision } };
  }

  /**
   * A login whose password was checked before it was proposed: gives the user its token on this member. `index` is that
   * of the entry.
   */
  authenticate(username: string, tokenPrefix: string, index: number): { readonly token: string } | EtcdErrorName {
    if (!this.enabled) return "AuthNotEnabled";
    const user = this.#records.users.get(username);
    if (user === undefined || user.options?.noPassword) return "AuthFailed";
    // etcd puts the index before this entry into the token; members of one cluster must make the same text.
    return { token: this.#tokens.assign(username, tokenPrefix, index - 1) };
  }

  /** Credentials for what the server itself proposes (lease expiry); without authentication none. */
  rootInfo(): AuthInfo | undefined {
    return this.enabled ? { username: ROOT, revision: this.revision } : undefined;
  }

  // Users.

  addUser(request: AuthUserAddRequest): Refusal {
    const { name } = request;
    if (name === "") return "UserEmpty";
    if (isNameTooLong(name)) return "RequestTooLarge";
    if (this.#records.users.has(name)) return "UserAlreadyExist";
    const options = request.options ?? UserAddOptions.create();
    const password = options.noPassword ? EMPTY_BYTES : this.#passwordHash(request);
    if (password === undefined) return "AuthNoPasswordUser";
    this.#records.putUser(User.create({ name: utf8(name), password, options }));
    this.#commitAddition();
    return undefined;
  }

  deleteUser(name: string): Refusal {
    if (this.enabled && name === ROOT) return "InvalidAuthMgmt";
    if (!this.#records.deleteUser(name)) return "UserNotFound";
    this.#commit();
    this.#tokens.invalidateUser(name);
    return undefined;
  }

  changePassword(request: AuthUserChangePasswordRequest): Refusal {
    const { name } = request;
    const user = this.#records.users.get(name);
    if (user === undefined) return "UserNotFound";
    const password = user.options?.noPassword ? EMPTY_BYTES : this.#passwordHash(request);
    if (password === undefined) return "AuthNoPasswordUser";
    this.#records.putUser(User.create({ ...user, password }));
    this.#commit();
    this.#tokens.invalidateUser(name);
    return undefined;
  }

  /** Granting a role that the user has already changes nothing. The role `root` need not exist. */
  grantRole(username: string, role: string): Refusal {
    const user = this.#records.users.get(username);
    if (user === undefined) return "UserNotFound";
    if (role !== ROOT && !this.#records.roles.has(role)) return "RoleNotFound";
    if (user.roles.includes(role)) return undefined;
    const roles = [...user.roles, role].sort((a, b) => compareBytes(utf8(a), utf8(b)));
    this.#records.putUser(User.create({ ...user, roles }));
    this.#commitAddition();
    return undefined;
  }

  revokeRole(username: string, role: string): Refusal {
    if (this.enabled && username === ROOT && role === ROOT) return "InvalidAuthMgmt";
    const user = this.#records.users.get(username);
    if (user === undefined) return "UserNotFound";
    if (!user.roles.includes(role)) return "RoleNotGranted";
    this.#records.putUser(withoutRole(user, role));
    this.#commit();
    return undefined;
  }

  hasRole(username: string, role: string): boolean {
    return this.#records.users.get(username)?.roles.includes(role) ?? false;
  }

  /** Roles of a user; undefined when there is no such user. */
  userRoles(username: string): readonly string[] | undefined {
    return this.#records.users.get(username)?.roles;
  }

  /** In the order of the names' bytes. */
  userNames(): string[] {
    return namesInOrder(this.#records.users);
  }

  // Roles.

  addRole(name: string): Refusal {
    if (name === "") return "RoleEmpty";
    if (isNameTooLong(name)) return "RequestTooLarge";
    if (this.#records.roles.has(name)) return "RoleAlreadyExist";
    this.#records.putRole(Role.create({ name: utf8(name) }));
    this.#commitAddition();
    return undefined;
  }

  deleteRole(name: string): Refusal {
    if (this.enabled && name === ROOT) return "InvalidAuthMgmt";
    if (!this.#records.deleteRole(name)) return "RoleNotFound";
    for (const user of this.#records.users.values()) {
      if (user.roles.includes(name)) this.#records.putUser(withoutRole(user, name));
    }
    this.#commit();
    return undefined;
  }

  /**
   * Grants a permission, or changes the type of the one on the same range. As in etcd only the first permission with
   * that key is looked at: where several have the same key, another one may be added for a range that is there.
   */
  grantPermission(roleName: string, permission: Permission | undefined): Refusal {
    if (permission === undefined) return "PermissionNotGiven";
    const { key, rangeEnd, permType } = permission;
    if (!isValidPermissionRange(key, rangeEnd)) return "InvalidAuthMgmt";
    const role = this.#records.roles.get(roleName);
    if (role === undefined) return "RoleNotFound";
    const granted = Permission.create({ permType, key: key.slice(), rangeEnd: rangeEnd.slice() });
    const permissions = role.keyPermission.slice();
    const at = permissions.findIndex((held) => compareBytes(held.key, key) >= 0);
    const held = at < 0 ? undefined : permissions[at]!;
    const replaces = held !== undefined && equalBytes(held.key, key) && equalBytes(held.rangeEnd, rangeEnd);
    if (replaces) {
      permissions[at] = granted;
    } else {
      permissions.push(granted);
      // All members must keep permissions with equal keys in one order: the first of them is the one that a later grant
      // changes.
      goSort(permissions, (a, b) => compareBytes(a.key, b.key) < 0);
    }
    this.#records.putRole(Role.create({ name: role.name, keyPermission: permissions }));
    if (replaces) this.#commit();
    else this.#commitAddition();
    return undefined;
  }

  revokePermission(roleName: string, key: Uint8Array, rangeEnd: Uint8Array): Refusal {
    const role = this.#records.roles.get(roleName);
    if (role === undefined) return "RoleNotFound";
    const left = role.keyPermission.filter(
      (held) => !equalBytes(held.key, key) || !equalBytes(held.rangeEnd, rangeEnd),
    );
    if (left.length === role.keyPermission.length) return "PermissionNotGranted";
    this.#records.putRole(Role.create({ name: role.name, keyPermission: left }));
    this.#commit();
    return undefined;
  }

  /** Permissions of a role (everything for `root`); undefined when there is no such role. */
  rolePermissions(name: string): readonly Permission[] | undefined {
    const role = this.#records.roles.get(name);
    return role !== undefined && name === ROOT ? [EVERYTHING] : role?.keyPermission;
  }

  /** In the order of the names' bytes. */
  roleNames(): string[] {
    return namesInOrder(this.#records.roles);
  }

  /** The hash that a request carries in base64; undefined when it is malformed. */
  #passwordHash(request: { readonly password: string; readonly hashedPassword: string }): Uint8Array | undefined {
    if (request.password !== "" && request.hashedPassword === "") {
      return this.#tokens.hashLegacyPassword(request.password);
    }
    // As Go's base64.StdEncoding: the standard alphabet, padded, line breaks ignored. All members must judge alike.
    const text = request.hashedPassword.replace(/[\r\n]/g, "");
    return text.length % 4 !== 0 || /[-_]/.test(text) ? undefined : base64Bytes(text);
  }

  #commit(): void {
    this.#withdrawals++;
    this.#commitAddition();
  }

  /** For a change that takes nothing from anybody. */
  #commitAddition(): void {
    this.#records.raiseRevision();
    this.access.follow(this.#records);
  }
}

function withoutRole(user: User, role: string): User {
  return User.create({ ...user, roles: user.roles.filter((held) => held !== role) });
}

function namesInOrder(named: ReadonlyMap<string, { readonly name: Uint8Array }>): string[] {
  return [...named.values()].sort((a, b) => compareBytes(a.name, b.name)).map((item) => utf8Text(item.name));
}
