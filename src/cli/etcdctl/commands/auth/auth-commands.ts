/** Command specs of `auth`, `user` and `role`. Source of behaviour: etcdctl/ctlv3/command. */
import type { CommandSpec } from "../../../cobra/command.ts";

export const AUTH_GROUP = { id: "authentication", title: "Authentication commands" } as const;

const AUTH: CommandSpec = {
  use: "auth <enable or disable>",
  short: "Enable or disable authentication. Use `etcdctl auth --help` to see subcommands",
  long: "Enable or disable authentication",
  group: AUTH_GROUP.id,
  commands: [
    {
      use: "enable",
      args: { max: 0, error: "auth enable command does not accept any arguments" },
      short: "Enables authentication",
      run: async (invocation) => (await import("./auth.ts")).runAuthEnable(invocation),
    },
    {
      use: "disable",
      args: { max: 0, error: "auth disable command does not accept any arguments" },
      short: "Disables authentication",
      run: async (invocation) => (await import("./auth.ts")).runAuthDisable(invocation),
    },
    {
      use: "status",
      args: { max: 0, error: "auth status command does not accept any arguments" },
      short: "Returns authentication status",
      run: async (invocation) => (await import("./auth.ts")).runAuthStatus(invocation),
    },
  ],
};

const USER: CommandSpec = {
  use: "user <subcommand>",
  short: "User related commands. Use `etcdctl user --help` to see subcommands",
  long: "User related commands",
  group: AUTH_GROUP.id,
  commands: [
    {
      use: "add <user name or user:password> [options]",
      args: { min: 1, max: 1, error: "user add command requires user name as its argument" },
      short: "Adds a new user",
      flags: [
        {
          name: "interactive",
          kind: "bool",
          default: "true",
          usage: "Read password from stdin instead of interactive terminal",
        },
        {
          name: "new-user-password",
          kind: "string",
          default: "",
          usage: "Supply password from the command line flag",
        },
        {
          name: "no-password",
          kind: "bool",
          default: "false",
          usage: "Create a user without password (CN based auth only)",
        },
      ],
      run: async (invocation) => (await import("./user.ts")).runUserAdd(invocation),
    },
    {
      use: "delete <user name>",
      args: { min: 1, max: 1, error: "user delete command requires user name as its argument" },
      short: "Deletes a user",
      run: async (invocation) => (await import("./user.ts")).runUserDelete(invocation),
    },
    {
      use: "get <user name> [options]",
      args: { min: 1, max: 1, error: "user get command requires user name as its argument" },
      short: "Gets detailed information of a user",
      flags: [
        {
          name: "detail",
          kind: "bool",
          default: "false",
          usage: "Show permissions of roles granted to the user",
        },
      ],
      run: async (invocation) => (await import("./user.ts")).runUserGet(invocation),
    },
    {
      use: "list",
      args: { max: 0, error: "user list command requires no arguments" },
      short: "Lists all users",
      run: async (invocation) => (await import("./user.ts")).runUserList(invocation),
    },
    {
      use: "passwd <user name> [options]",
      args: { min: 1, max: 1, error: "user passwd command requires user name as its argument" },
      short: "Changes password of user",
      flags: [
        {
          name: "interactive",
          kind: "bool",
          default: "true",
          usage: "If true, read password from stdin instead of interactive terminal",
        },
      ],
      run: async (invocation) => (await import("./user.ts")).runUserPasswd(invocation),
    },
    {
      use: "grant-role <user name> <role name>",
      args: { min: 2, max: 2, error: "user grant command requires user name and role name as its argument" },
      short: "Grants a role to a user",
      run: async (invocation) => (await import("./user.ts")).runUserGrantRole(invocation),
    },
    {
      use: "revoke-role <user name> <role name>",
      args: { min: 2, max: 2, error: "user revoke-role requires user name and role name as its argument" },
      short: "Revokes a role from a user",
      run: async (invocation) => (await import("./user.ts")).runUserRevokeRole(invocation),
    },
  ],
};

const ROLE: CommandSpec = {
  use: "role <subcommand>",
  short: "Role related commands. Use `etcdctl role --help` to see subcommands",
  long: "Role related commands",
  group: AUTH_GROUP.id,
  commands: [
    {
      use: "add <role name>",
      args: { min: 1, max: 1, error: "role add command requires role name as its argument" },
      short: "Adds a new role",
      run: async (invocation) => (await import("./role.ts")).runRoleAdd(invocation),
    },
    {
      use: "delete <role name>",
      args: { min: 1, max: 1, error: "role delete command requires role name as its argument" },
      short: "Deletes a role",
      run: async (invocation) => (await import("./role.ts")).runRoleDelete(invocation),
    },
    {
      use: "get <role name>",
      args: { min: 1, max: 1, error: "role get command requires role name as its argument" },
      short: "Gets detailed information of a role",
      run: async (invocation) => (await import("./role.ts")).runRoleGet(invocation),
    },
    {
      use: "list",
      args: { max: 0, error: "role list command requires no arguments" },
      short: "Lists all roles",
      run: async (invocation) => (await import("./role.ts")).runRoleList(invocation),
    },
    {
      use: "grant-permission [options] <role name> <permission type> <key> [endkey]",
      args: {
        min: 3,
        max: 4,
        error: "role grant command requires role name, permission type, and key [endkey] as its argument",
      },
      short: "Grants a key to a role",
      flags: [
        { name: "prefix", kind: "bool", default: "false", usage: "grant a prefix permission" },
        {
          name: "from-key",
          kind: "bool",
          default: "false",
          usage: "grant a permission of keys that are greater than or equal to the given key using byte compare",
        },
      ],
      run: async (invocation) => (await import("./role.ts")).runRoleGrantPermission(invocation),
    },
    {
      use: "revoke-permission <role name> <key> [endkey]",
      args: {
        min: 2,
        max: 3,
        error: "role revoke-permission command requires role name and key [endkey] as its argument",
      },
      short: "Revokes a key from a role",
      flags: [
        { name: "prefix", kind: "bool", default: "false", usage: "revoke a prefix permission" },
        {
          name: "from-key",
          kind: "bool",
          default: "false",
          usage: "revoke a permission of keys that are greater than or equal to the given key using byte compare",
        },
      ],
      run: async (invocation) => (await import("./role.ts")).runRoleRevokePermission(invocation),
    },
  ],
};

export const AUTH_COMMANDS: readonly CommandSpec[] = [AUTH, USER, ROLE];
