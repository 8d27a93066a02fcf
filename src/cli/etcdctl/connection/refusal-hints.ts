/**
 * Hints that explain etcd's errors and suggest a next step. Exceeded limits are covered in `limit-hints.ts`, and
 * connection, space and timeout errors in `failure-hint.ts`. A test checks that every entry of etcd's error table has a
 * hint or is explained in the operator's runbook.
 */
import { ETCD_ERRORS, type EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { changing, inlineCommand, reading } from "../../../base/text/printed-command.ts";

const MEMBERS = inlineCommand(reading`etcdctl member list -w table`);
const STATUS = inlineCommand(reading`etcdctl endpoint status --cluster -w table`);
const REVISION = inlineCommand(reading`etcdctl endpoint status -w json`);
const DOCTOR = inlineCommand(reading`etcdctl doctor`);
const USERS = inlineCommand(reading`etcdctl user list`);
const ROLES = inlineCommand(reading`etcdctl role list`);
const USER = inlineCommand(reading`etcdctl user get USER`);
const ROLE = inlineCommand(reading`etcdctl role get ROLE`);

const NEW_TOKEN = "Get a new token, or use --user, with which etcdctl logs in again by itself.";
const NOT_LEADER = `this member is not the leader. Put the leader in --endpoints: ${STATUS} shows it.`;
const DOWNGRADE_TARGET = `the target must be the minor version below the cluster's, written like 3.6. ${STATUS} shows the versions.`;

const BY_NAME: Readonly<Partial<Record<EtcdErrorName, string>>> = {
  EmptyKey: "the key is empty. In a script, a variable may be unset.",
  KeyNotFound: "--ignore-value and --ignore-lease need a key that exists.",
  ValueProvided: "give a value or --ignore-value, not both.",
  LeaseProvided: "give --lease or --ignore-lease, not both.",
  DuplicateKey: "one branch of the transaction puts a key twice, or puts and deletes it. Nothing was written.",
  Compacted:
    "the history up to that revision has been compacted. Use a later revision; only a backup has the earlier ones.",
  FutureRev: `this member has not reached that revision. It may lag, or the cluster may have been restored. ${REVISION} shows its revision.`,
  LeaseNotFound: `the lease has expired, was revoked or never existed. IDs are hexadecimal: ${inlineCommand(reading`etcdctl lease list`)} shows them.`,
  LeaseTTLTooLarge: "a TTL is in seconds, and at most 9000000000.",
  MemberExist: `a member with that ID exists. See ${MEMBERS}.`,
  PeerURLExist: `a member already has that peer URL, perhaps from an earlier attempt. See ${MEMBERS}.`,
  MemberBadURLs:
    "write each of --peer-urls with a scheme and a port and without a path, such as https://10.0.0.1:2380.",
  MemberNotFound: `no member has that ID. ${MEMBERS} shows the IDs.`,
  MemberNotLearner: "that member is already a voter.",
  LearnerNotReady: `the learner has not caught up with the leader. Start it, and try again when ${STATUS} shows its index near the leader's.`,
  TooManyLearners: `the members allow --max-learners (default 1). Promote the present learner first, or raise that flag on every member. See ${MEMBERS}.`,
  ClusterIDMismatch: `the request reached a member of another cluster. ${DOCTOR} names it.`,
  RequestTooManyRequests:
    "the member is behind with applying writes, and this one had no effect. Try again more slowly.",
  RootUserNotExist: `authentication needs the user root. Create it with ${inlineCommand(changing`etcdctl user add root`)}.`,
  RootRoleNotExist: `grant it with ${inlineCommand(changing`etcdctl user grant-role root root`)}.`,
  UserAlreadyExist: `that user exists, and was not changed. ${USER} shows its roles.`,
  UserEmpty:
    "the request names no user. With authentication on, pass --user, or a --cert with the user as its common name to a member with --client-cert-auth.",
  UserNotFound: `no such user exists. With a client certificate, the user is its common name. ${USERS} shows the users.`,
  RoleAlreadyExist: `that role exists, and was not changed. ${ROLE} shows its permissions.`,
  RoleNotFound: `no such role exists. ${ROLES} shows the roles.`,
  RoleEmpty: "the role's name is empty. In a script, a variable may be unset.",
  AuthFailed:
    'the user does not exist, or the password is wrong. For root, see "The root password is lost" in the runbook.',
  PermissionDenied:
    "no role of the user allows this. A range needs permission for all its keys, a lease for all keys attached to it, " +
    `and administration needs the role root. ${USER} and ${ROLE} show what is granted.`,
  RoleNotGranted: `the user does not have that role. ${USER} shows its roles.`,
  PermissionNotGranted: `the role has no permission for exactly that range. Give the key, and any --prefix or range end, as ${ROLE} shows them.`,
  AuthNotEnabled: "authentication is off, so there is no login. Leave out --user.",
  InvalidAuthToken: `the token has expired, its member has restarted, or the members' --auth-token keys differ. ${NEW_TOKEN}`,
  InvalidAuthMgmt:
    "the request has an invalid key range, or would take the user root or its role away while authentication is on.",
  AuthOldRevision: `users or roles have changed since this JWT was issued. ${NEW_TOKEN}`,
  AuthNoPasswordUser:
    "that user was added with --no-password. Use a --cert with its name as the common name, without --user.",
  NoLeader: `this member has no leader: an election is under way, or it reaches no majority. If it lasts, run ${DOCTOR}.`,
  NotLeader: NOT_LEADER,
  NotPrimaryLessor: "the leader changed during the request. Try again.",
  LeaderChanged: "the leader changed during the request. Try again.",
  NotCapable: `the cluster's version is not yet known, or is too old for this request. ${STATUS} shows the versions.`,
  Stopped:
    "the member is shutting down, so a write may or may not have been applied. Add other members to --endpoints.",
  TimeoutLeaderTransfer: `the chosen member did not take over in time. It may be down or lag: see ${STATUS}.`,
  Corrupt: `the alarm CORRUPT is raised, because members' data differ or a disk is damaged. ${DOCTOR} names the member.`,
  NotSupportedForLearner:
    "this member is a learner, which serves only status and serializable reads. Put a voter in --endpoints.",
  BadLeaderTransferee: `only a voter can become the leader. ${MEMBERS} shows their IDs.`,
  WrongDowngradeVersionFormat: DOWNGRADE_TARGET,
  InvalidDowngradeTargetVersion: DOWNGRADE_TARGET,
  ClusterVersionUnavailable: "the members have not agreed on a version yet. Try again once all have started.",
  DowngradeInProcess: `a downgrade is already enabled. ${STATUS} shows its target.`,
  NoInflightDowngrade: "no downgrade is enabled, so there is nothing to cancel.",
  ElectionNoLeader: "no candidate holds this election. This is not about the cluster's leader.",
};

/** Hints for errors that are not in etcd's error table. */
const BY_TEXT: readonly (readonly [text: string, hint: string])[] = [
  ["bcrypt: password length exceeds", "choose a password of at most 72 bytes."],
  [
    "token signing attempted with verify-only key",
    "this member's --auth-token has no priv-key, so it cannot log users in. Add one, or pass --auth-jwt-token.",
  ],
  [
    "desc = key is invalid",
    "the member cannot sign a token: the priv-key in its --auth-token does not fit the sign-method.",
  ],
  [
    "raft proposal dropped",
    `the write had no effect: this member has no leader, or the leader is handing over or overloaded. Try again, or run ${DOCTOR}.`,
  ],
  ["mutex: session is expired", "the lease of the lock ended while it waited. Try again, with a longer --ttl."],
  ["election: not leader", "this candidate no longer holds the election: its lease has ended, or it has resigned."],
  [
    "there is no connection available",
    `the member refused the request for now, for want of memory or because its disk is damaged. Try again, or run ${DOCTOR}.`,
  ],
  [
    "too many bytes of unfinished requests",
    "this connection sends too many large requests at once. Send fewer at a time.",
  ],
  [
    "no cluster members have a revision higher",
    `the grpc-proxy found only members that lag behind its last response. Run ${DOCTOR} against the members.`,
  ],
];

/** Returns the hint for a server error. `reason` contains the server's message, often after a prefix. */
export function refusalHint(reason: string): string | undefined {
  const named = Object.entries(BY_NAME).find(([name]) => reason.includes(ETCD_ERRORS[name as EtcdErrorName].message));
  return (named ?? BY_TEXT.find(([text]) => reason.includes(text)))?.[1];
}
