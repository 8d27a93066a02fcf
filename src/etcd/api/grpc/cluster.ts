/**
 * The etcdserverpb.Cluster service, which manages members (etcd server/etcdserver/api/v3rpc/member.go). Its response
 * headers carry no revision.
 */
import { etcdError } from "../../../base/errors/etcd-error.ts";
import * as rpc from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { createMember, type Member, memberId } from "../../state/membership/member.ts";
import { parseUrls } from "../../state/membership/member-urls.ts";
import type { CallGate } from "./call-gate.ts";
import { type UnarySignature, unaryMethod } from "./unary-method.ts";

/**
 * A membership change resolves with the member list, sorted by ID, once this member has applied the change. It rejects
 * with an EtcdError.
 */
export interface ClusterServer {
  /** Returns a response header without a revision. */
  clusterHeader(): rpc.ResponseHeader;
  /** Returns seconds since the Unix epoch, which are an input to a new member's ID. */
  unixSeconds(): number;
  /** Applies --strict-reconfig-check, then proposes the change. Administrator rights have already been checked. */
  addMember(member: Member, call: ServerCall): Promise<readonly Member[]>;
  removeMember(id: bigint, call: ServerCall): Promise<readonly Member[]>;
  updateMember(id: bigint, peerURLs: readonly string[], call: ServerCall): Promise<readonly Member[]>;
  /** Runs on the leader. A follower forwards the request to the leader with the caller's token. */
  promoteMember(id: bigint, call: ServerCall): Promise<readonly Member[]>;
  linearizableRead(call: ServerCall): Promise<void>;
  members(): readonly Member[];
}

const PEER_URLS_MAX = 100;
const URL_LENGTH_MAX = 1024;

export function clusterMethods(gate: CallGate, server: ClusterServer): Map<string, GrpcMethod> {
  const responseOf = (members: readonly Member[]) => ({
    header: server.clusterHeader(),
    members: members.map(memberMessage),
  });
  const memberAdd: UnarySignature<rpc.MemberAddRequest, rpc.MemberAddResponse> = {
    ...rpc.ClusterService.memberAdd,
    // etcd validates the URLs before it checks the credentials.
    identityError: (request, error) => (validUrls(request.peerURLs) === undefined ? etcdError("MemberBadURLs") : error),
  };
  return new Map<string, GrpcMethod>([
    unaryMethod(gate, memberAdd, async (request, identity, call) => {
      const peerURLs = validUrls(request.peerURLs);
      if (peerURLs === undefined) throw etcdError("MemberBadURLs");
      gate.requireAdmin(identity);
      const id = memberId(peerURLs, "", server.unixSeconds());
      const member = createMember({ id, peerURLs, isLearner: request.isLearner });
      const members = await server.addMember(member, call);
      return { ...responseOf(members), member: memberMessage(member) };
    }),
    unaryMethod(gate, rpc.ClusterService.memberRemove, async (request, identity, call) => {
      gate.requireAdmin(identity);
      return responseOf(await server.removeMember(request.id, call));
    }),
    unaryMethod(gate, rpc.ClusterService.memberUpdate, async (request, identity, call) => {
      gate.requireAdmin(identity);
      // DIVERGES: etcd does not validate the URLs. A bad URL makes every other member panic, again at every restart.
      const members = server.members();
      const hasPeers = members.length > 1 && members.some(({ id }) => id === request.id);
      if (hasPeers ? validUrls(request.peerURLs) === undefined : areExcessive(request.peerURLs))
        throw etcdError("MemberBadURLs");
      return responseOf(await server.updateMember(request.id, request.peerURLs, call));
    }),
    unaryMethod(gate, rpc.ClusterService.memberPromote, async (request, identity, call) => {
      gate.requireAdmin(identity);
      return responseOf(await server.promoteMember(request.id, call));
    }),
    unaryMethod(gate, rpc.ClusterService.memberList, async (request, identity, call) => {
      if (request.linearizable) await server.linearizableRead(call);
      gate.requireUser(identity);
      return responseOf(server.members());
    }),
  ]);
}

/**
 * Returns true if there are too many peer URLs, or one is too long.
 * DIVERGES: etcd accepts megabytes of URLs. While their member is unreachable, all of them are parsed and dialled every
 * few seconds.
 */
function areExcessive(urls: readonly string[]): boolean {
  return urls.length > PEER_URLS_MAX || urls.some((url) => url.length > URL_LENGTH_MAX);
}

/** Returns the URLs sorted and formatted as Go does, or undefined if they are invalid. */
function validUrls(urls: readonly string[]): string[] | undefined {
  if (areExcessive(urls)) return undefined;
  const parsed = parseUrls(urls);
  return parsed.ok ? parsed.urls : undefined;
}

function memberMessage(member: Member): rpc.Member {
  return rpc.Member.create({
    id: member.id,
    name: member.name,
    peerURLs: [...member.peerURLs],
    clientURLs: [...member.clientURLs],
    isLearner: member.isLearner,
  });
}
