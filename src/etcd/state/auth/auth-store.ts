/**
 * Users, roles and their permissions. Only committed entries change them, in Raft log order, and changes are written to
 * the backend in the caller's batch. `access-checks.ts` checks requests against them.
 *
 * - Every change except enabling authentication increments the auth revision. Tokens are checked before a request is
 *   proposed, and permissions when it is applied, so a request authorized at an older revision is rejected
 *   (AuthOldRevision).
 * - While authentication is enabled, the user and the role `root` cannot be deleted.
 *
 * Source of behaviour: etcd server/auth/store.go.
 */
import { compareBytes, EMPTY_BYTES, equalBytes, utf8, utf8Text } from "../../../base/bytes.ts";
import type { EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { goSort } from "../../../base/go/go-sort.ts";
import { base64Bytes } from "../../../base/proto/base64.ts";
import { Permission, PermissionType, Role, User, UserAddOptions } from "../../../base/proto/generated/auth.ts";
import type { AuthUserAddRequest, AuthUserChangePasswordRequest } from "../../../base/proto/generated/rpc.ts";
import type { Backend } from "../mvcc/backend.ts";
import { AccessChecks, type Refusal } from "./access-checks.ts";
import { type AuthInfo, ROOT } from "./auth-info.ts";
import { AuthRecords, isNameTooLong } from "./auth-records.ts";
import { isValidPermissionRange } from "./permitted-ranges.ts";

/** Token and password operations that the auth store needs. The server layer implements them. */
export interface TokenKeeper {
  /** Authentication was switched on. */
  enable(): void;
  /** Authentication was switched off, which invalidates all tokens. */
  disable(): void;
  /** Invalidates a user's tokens, because the user was deleted or changed password. */
  invalidateUser(username: string): void;
  /**
   * Assigns the simple token `prefix.index` to the user and returns it. Returns "" for JWT, whose tokens are not
   * stored.
   */
  assign(username: string, prefix: string, index: number): string;
  /**
   * Hashes a plaintext password found in the Raft log. Only etcd before 3.5 wrote such entries. Members that replay one
   * use different salts, as they do in etcd.
   */
  hashLegacyPassword(password: string): Uint8Array;
}

/** A user's password hash and the current auth revision, for checking a login. */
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
  /** The permission checks. This stays the same object after {@link recover}. */
  readonly access: AccessChecks;
  readonly #tokens: TokenKeeper;
  #records: AuthRecords;
  #withdrawals = 0;

  /**
   * Loads the records from the backend. A database without an auth revision gets revision 1, written in the caller's
   * batch.
   */
  constructor(backend: Backend, tokens: TokenKeeper) {
    this.#tokens = tokens;
    this.#records = new AuthRecords(backend);
    this.access = new AccessChecks(this.#records);
    if (this.enabled) tokens.enable();
    if (this.revision === 0) this.#commit();
  }

  /**
   * Reloads everything from a new backend, after a snapshot. This member never applies the entries that the snapshot
   * covers, so this method invalidates the tokens that they would have invalidated.
   * DIVERGES: an etcd follower keeps accepting tokens that were issued for a replaced password.
   */
  recover(backend: Backend): void {
    const before = this.#records.users;
    this.#records = new AuthRecords(backend);
    this.access.setRecords(this.#records);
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
   * Counts the changes that may have taken a permission away from some user. The counter is local to this member, and
   * not persisted.
   */
  get permissionReductions(): number {
    return this.#withdrawals;
  }

  // --- Enabling and disabling ---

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

  // --- Logins ---

  /** Returns the hash to check a password against, or an error for an unknown user or one without a password. */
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
   * Applies a login whose password was checked before it was proposed, and assigns the user's token on this member.
   * `index` is the entry's index.
   */
  authenticate(username: string, tokenPrefix: string, index: number): { readonly token: string } | EtcdErrorName {
    if (!this.enabled) return "AuthNotEnabled";
    const user = this.#records.users.get(username);
    if (user === undefined || user.options?.noPassword) return "AuthFailed";
    // etcd puts the previous entry's index into a simple token. Do the same, because all members of a cluster must
    // produce the same token.
    return { token: this.#tokens.assign(username, tokenPrefix, index - 1) };
  }

  /**
   * Credentials for requests that the server itself proposes, such as revoking expired leases. Undefined if
   * authentication is off.
   */
  rootInfo(): AuthInfo | undefined {
    return this.enabled ? { username: ROOT, revision: this.revision } : undefined;
  }

  // --- Users ---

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

  /** All user names, in byte order. */
  userNames(): string[] {
    return namesInOrder(this.#records.users);
  }

  // --- Roles ---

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
   * Grants a permission, or changes the type of an existing one on the same range. As in etcd, only the first
   * permission with that key is checked. So if several share a key, a duplicate may be added for a range that the role
   * already has.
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
      // Use Go's sort algorithm: all members, including etcd ones, must order permissions with equal keys identically,
      // because a later grant changes the first of them.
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

  /** All role names, in byte order. */
  roleNames(): string[] {
    return namesInOrder(this.#records.roles);
  }

  /** Returns the request's password hash, decoded from base64, or undefined if it is malformed. */
  #passwordHash(request: { readonly password: string; readonly hashedPassword: string }): Uint8Array | undefined {
    if (request.password !== "" && request.hashedPassword === "") {
      return this.#tokens.hashLegacyPassword(request.password);
    }
    // Match Go's base64.StdEncoding (standard alphabet, padded, line breaks ignored), so that all members accept the
    // same input.
    const text = request.hashedPassword.replace(/[\r\n]/g, "");
    return text.length % 4 !== 0 || /[-_]/.test(text) ? undefined : base64Bytes(text);
  }

  #commit(): void {
    this.#withdrawals++;
    this.#commitAddition();
  }

  /** Increments the auth revision after a change that takes no permission away from any user. */
  #commitAddition(): void {
    this.#records.raiseRevision();
    this.access.setRecords(this.#records);
  }
}

function withoutRole(user: User, role: string): User {
  return User.create({ ...user, roles: user.roles.filter((held) => held !== role) });
}

function namesInOrder(named: ReadonlyMap<string, { readonly name: Uint8Array }>): string[] {
  return [...named.values()].sort((a, b) => compareBytes(a.name, b.name)).map((item) => utf8Text(item.name));
}
