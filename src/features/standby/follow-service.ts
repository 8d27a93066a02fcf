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
import type { AuthInfo } from "../../etcd/state/auth/auth-info.ts";
import type { GrpcMethod } from "../../wire/grpc/server-call.ts";
import { promote, reset } from "./promotion.ts";
import type { Standby } from "./standby.ts";

export function followMethods(
  gate: CallGate,
  current: () => Standby | undefined,
): [path: string, method: GrpcMethod][] {
  let isBusy = false;
  const json = (value: unknown): SnapshotResponse => SnapshotResponse.create({ blob: utf8(JSON.stringify(value)) });
  const command = async (
    identity: AuthInfo | undefined,
    run: (standby: Standby) => Promise<unknown>,
  ): Promise<SnapshotResponse> => {
    gate.requireAdmin(identity);
    const standby = current();
    if (standby === undefined)
      throw textError(GrpcCode.FailedPrecondition, "this member is no standby: it takes writes");
    if (isBusy || standby.parts.copy.record.phase === "discarded")
      throw textError(GrpcCode.FailedPrecondition, "a promotion or a reset is under way");
    isBusy = true;
    try {
      return json((await run(standby)) ?? {});
    } finally {
      isBusy = false;
    }
  };
  return [
    unaryMethod(gate, { ...FOLLOW_STATUS, learnerMay: true }, (_request, identity) => {
      if (current() !== undefined) gate.requireUser(identity);
      return json(current()?.status() ?? null);
    }),
    unaryMethod(gate, FOLLOW_PROMOTE, ({ blob }, identity, call) => {
      const parsed = parseBigJson(utf8Text(blob));
      const isForced = parsed.ok && isJsonObject(parsed.value) && parsed.value.force === true;
      return command(identity, (standby) => promote(standby, { isForced, call }));
    }),
    unaryMethod(gate, FOLLOW_RESET, (_request, identity) => command(identity, reset)),
  ];
}
