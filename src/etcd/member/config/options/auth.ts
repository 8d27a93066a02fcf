/** Options of authentication that etcd lacks. */
export const AUTH_OPTIONS = {
  authRootPasswordFile: {
    name: "auth-root-password-file",
    kind: "string",
    default: "",
    help: "If authentication is off, enable it before serving clients, with this file's first line as root's password.",
  },
} as const;
