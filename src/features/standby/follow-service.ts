/**
 * Serves the RPCs of `follow-methods.ts`: status, promote and reset. Every member serves them, so that a client can ask
 * any member whether it is a standby.
 */

import { utf8, utf8Text } from "../../base/bytes.ts";
import { textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { FOLLOW_PROMOTE, FOLLOW_RESET, FOLLOW_STATUS } from "../../base/proto/follow-methods.ts";
import { SnapshotResponse } from "../../base/proto/generated/rpc.ts";
import { isJsonObject, parseBigJson } from "../../base/text/big-json.ts";
import type { CallGate } from "../../etcd/api/grpc/call-gate.ts";
import { unaryMethod } from "../../etcd/api/grpc/unary-method.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { AuthInfo } from "../../etcd/state/auth/auth-info.ts";
import type { GrpcMethod } from "../../wire/grpc/server-call.ts";
import { promote, reset } from "./promotion.ts";
import { Follower } from "./standby.ts";

export function followMethods(gate: CallGate, member: Pick<Member, "follower">): [path: string, method: GrpcMethod][] {
  let isBusy = false;
  const json = (value: unknown): SnapshotResponse => SnapshotResponse.create({ blob: utf8(JSON.stringify(value)) });
  const command = async (
    identity: AuthInfo | undefined,
    run: (follower: Follower) => Promise<unknown>,
  ): Promise<SnapshotResponse> => {
    gate.requireAdmin(identity);
    const { follower } = member;
    if (!(follower instanceof Follower))
      throw textError(GrpcCode.FailedPrecondition, "this member is no standby: it takes writes");
    if (isBusy || follower.parts.copy.record.phase === "discarded")
      throw textError(GrpcCode.FailedPrecondition, "a promotion or a reset is under way");
    isBusy = true;
    try {
      return json((await run(follower)) ?? {});
    } finally {
      isBusy = false;
    }
  };
  return [
    unaryMethod(gate, { ...FOLLOW_STATUS, learnerMay: true }, (_request, identity) => {
      if (member.follower !== undefined) gate.requireUser(identity);
      return json(member.follower?.status() ?? null);
    }),
    unaryMethod(gate, FOLLOW_PROMOTE, ({ blob }, identity, call) => {
      const parsed = parseBigJson(utf8Text(blob));
      const isForced = parsed.ok && isJsonObject(parsed.value) && parsed.value.force === true;
      return command(identity, (follower) => promote(follower, { isForced, call }));
    }),
    unaryMethod(gate, FOLLOW_RESET, (_request, identity) => command(identity, reset)),
  ];
}
