/** Users, roles and their permissions (clientv3 Auth). */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { PermissionType, type Permission as WirePermission } from "../../base/proto/generated/auth.ts";
import { AuthService, type AuthStatusResponse } from "../../base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import { checkedText, lookUpOption } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { EtcdError } from "../errors.ts";
import { KeyPrefix, type KeySelector } from "../kv/key-range.ts";

/** The operations that a permission allows. */
export type Access = "read" | "write" | "readwrite";

/** A role's access to a key or a range of keys. */
export interface Permission {
  readonly access: Access;
  readonly keyBytes: Uint8Array;
  /** The exclusive end of the range. Empty means a single key, and a zero byte means no upper bound. */
  readonly rangeEndBytes: Uint8Array;
}

const TYPES: Readonly<Record<Access, PermissionType>> = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
};
const ALL_KEYS = new KeyPrefix(EMPTY_BYTES);

/** Manages users, roles and permissions, and turns authentication on and off: `client.auth`. */
export class AuthClient {
  readonly #caller: Caller;

  /**
   * Use `client.auth`.
   * @internal
   */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns whether authentication is enabled, and the auth revision, which grows when users or roles change. */
  status(options: CallOptions = {}): Promise<AuthStatusResponse> {
    return this.#caller.unary(AuthService.authStatus, {}, "read", options);
  }

  /** Enables authentication. A user `root` with the role `root` must exist. */
  enable(options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.authEnable, {}, options);
  }

  /** Disables authentication. */
  disable(options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.authDisable, {}, options);
  }

  /** Creates a user. A user without a password can authenticate only with a client certificate. */
  async addUser(name: string, password?: string, options: CallOptions = {}): Promise<void> {
    if (password !== undefined) checkNewPassword(password);
    const request = { name, password: password ?? "", options: { noPassword: password === undefined } };
    await this.#write(AuthService.userAdd, request, options);
  }

  /**
   * Deletes a user. Rejects with kind `UserNotFound` if there is none. `root` cannot be deleted while authentication is
   * enabled.
   */
  deleteUser(name: string, options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.userDelete, { name }, options);
  }

  /** Changes a user's password, which invalidates the user's existing tokens. */
  async changePassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    checkNewPassword(password);
    await this.#write(AuthService.userChangePassword, { name, password }, options);
  }

  /**
   * Returns false for a user who was added without a password. No response of etcd shows that option, and a login
   * reveals it only while authentication is enabled. So this sends a password hash that is not base64: etcd ignores it
   * for such a user, and refuses it for any other. No password changes in either case.
   * @internal
   */
  async hasPassword(name: string, options: CallOptions = {}): Promise<boolean> {
    // Before 3.5, etcd would ignore the hash and store an empty password. Those versions fail this call.
    await this.status(options);
    try {
      await this.#write(AuthService.userChangePassword, { name, hashedPassword: "!" }, options);
      return false;
    } catch (error) {
      if (error instanceof EtcdError && error.kind === "AuthNoPasswordUser") return true;
      throw error;
    }
  }

  /** The names of all users. */
  async users(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#caller.unary(AuthService.userList, {}, "read", options)).users;
  }

  /** The names of the roles that a user has. */
  async rolesOfUser(name: string, options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#caller.unary(AuthService.userGet, { name }, "read", options)).roles;
  }

  /** Grants a role to a user. */
  grantRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.userGrantRole, { user, role }, options);
  }

  /** Revokes a role from a user. */
  revokeRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.userRevokeRole, { name: user, role }, options);
  }

  /** Creates a role with no permissions. */
  addRole(name: string, options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.roleAdd, { name }, options);
  }

  /** Deletes a role and revokes it from all users. */
  deleteRole(role: string, options: CallOptions = {}): Promise<void> {
    return this.#write(AuthService.roleDelete, { role }, options);
  }

  /** The names of all roles. */
  async roles(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#caller.unary(AuthService.roleList, {}, "read", options)).roles;
  }

  /** Returns the permissions of a role. */
  async permissionsOfRole(role: string, options: CallOptions = {}): Promise<readonly Permission[]> {
    const { perm } = await this.#caller.unary(AuthService.roleGet, { role }, "read", options);
    return perm.map(permissionOf);
  }

  /** Lets a role read or write a range of keys. */
  async grantPermission(role: string, access: Access, keys: KeySelector, options: CallOptions = {}): Promise<void> {
    const perm = { permType: lookUpOption("access", access, TYPES), ...ALL_KEYS.range(keys) };
    await this.#write(AuthService.roleGrantPermission, { name: role, perm }, options);
  }

  /** Revokes the permission that a role was granted for exactly this key range. */
  async revokePermission(role: string, keys: KeySelector, options: CallOptions = {}): Promise<void> {
    await this.#write(AuthService.roleRevokePermission, { role, ...ALL_KEYS.range(keys) }, options);
  }

  async #write<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Init<Q>,
    options: CallOptions,
  ): Promise<void> {
    await this.#caller.unary(method, request, "write", options);
  }
}

export function permissionOf({ permType, key, rangeEnd }: WirePermission): Permission {
  const access = (Object.keys(TYPES) as Access[]).find((name) => TYPES[name] === permType);
  return { access: access ?? "readwrite", keyBytes: key, rangeEndBytes: rangeEnd };
}

/** etcd would store an empty password, with which anybody logs in. */
function checkNewPassword(password: string): void {
  if (checkedText("password", password) === "") throw new TypeError("password must not be empty");
}
