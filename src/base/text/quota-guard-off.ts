/**
 * Messages that explain why the quota guard (`--quota-guard`) is off, and how to enable it. At the database quota, the
 * guard rejects only the resources that filled it, instead of raising NOSPACE. Members log these messages, and `etcdctl
 * doctor` prints them.
 */
export const GUARD_OFF = {
  never: "--quota-guard is never; set it to kubernetes or always",
  "no-maintenance": "--quota-guard needs --auto-maintenance, which is false; set it to true",
  "no-kubernetes": "no keys of a Kubernetes API server were found; --quota-guard=always turns it on for any keys",
  "etcd-member": "a member is etcd or has not responded; --quota-guard works only while all members are etcd-ts",
  disk: "the disk has no space for the reserve of --quota-guard; enlarge it, or lower --quota-backend-bytes",
} as const;

export type GuardOffReason = keyof typeof GUARD_OFF;
