/**
 * The reasons for rejecting a membership change. Each has a text for peers (`/members/promote`) and logs, and an API
 * error for clients.
 * Source of behaviour: etcd server/etcdserver/api/membership/errors.go, api/v3rpc/util.go.
 */
import { type EtcdError, type EtcdErrorName, etcdError } from "../../../base/errors/etcd-error.ts";

export type MembershipRefusal =
  "IDRemoved" | "IDExists" | "IDNotFound" | "PeerURLExists" | "MemberNotLearner" | "TooManyLearners" | "LastVoter";

interface Row {
  readonly message: string;
  readonly error: EtcdErrorName;
}

/** The text and the API error for each reason. */
const MEMBERSHIP_REFUSALS: Readonly<Record<MembershipRefusal, Row>> = {
  IDRemoved: { message: "membership: ID removed", error: "MemberNotFound" },
  IDExists: { message: "membership: ID exists", error: "MemberExist" },
  IDNotFound: { message: "membership: ID not found", error: "MemberNotFound" },
  PeerURLExists: { message: "membership: peerURL exists", error: "PeerURLExist" },
  MemberNotLearner: { message: "membership: can only promote a learner member", error: "MemberNotLearner" },
  TooManyLearners: { message: "membership: too many learner members in cluster", error: "TooManyLearners" },
  // Uses the same API error as the strict reconfiguration check that runs before a removal.
  LastVoter: { message: "membership: the last voting member", error: "MemberNotEnoughStarted" },
};

export function membershipMessage(refusal: MembershipRefusal): string {
  return MEMBERSHIP_REFUSALS[refusal].message;
}

/** Returns the API error that a client receives for a rejected membership change. */
export function membershipError(refusal: MembershipRefusal): EtcdError {
  return etcdError(MEMBERSHIP_REFUSALS[refusal].error);
}
