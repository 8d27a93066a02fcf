/** `etcdctl get`. Source of behaviour: etcdctl/ctlv3/command/get_command.go. */
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import {
  KVRangeMethod,
  KVRangeStreamMethod,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
} from "../../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../../base/proto/message-codec.ts";
import { GrpcError } from "../../../../wire/client/grpc-error.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { writeError } from "../../../print/output.ts";
import type { Printer } from "../../../print/printer.ts";
import { rangeRequest, starNote } from "../../arguments/operations.ts";
import { clientError } from "../../connection/client-error.ts";
import { badArgs, type Session, withSession } from "../../connection/session.ts";

export async function runGet(invocation: Invocation): Promise<void> {
  const { flags, args } = invocation;
  const request = rangeRequest(flags, args);
  await withSession(invocation, async (session) => {
    const { connection, deadline, printer } = session;
    const reply = flags.bool("stream")
      ? await rangeByStream(session, request)
      : await connection.call(KVRangeMethod, request, deadline);
    printRange(printer, flags, reply);
    if (reply.count === 0) hintAtStar(args[0]!);
  });
}

/** Explains why nothing was found, if the key has a star. */
export function hintAtStar(key: string): void {
  const note = starNote(key);
  if (note !== undefined) writeError(`Hint: ${note}\n`);
}

export function printRange(printer: Printer, flags: FlagSet, reply: RangeResponse): void {
  if (flags.bool("count-only") && printer.format !== "fields")
    throw badArgs("--count-only is only for `--write-out=fields`");
  const valueOnly = flags.bool("print-value-only");
  if (valueOnly && printer.format !== "simple") throw badArgs("print-value-only is only for `--write-out=simple`");
  printer.get(reply, valueOnly);
}

/**
 * Calls RangeStream and merges its chunks into one RangeResponse. The keys are concatenated; `header`, `count` and
 * `more` come from the chunks that carry them.
 */
function rangeByStream({ connection, deadline }: Session, request: Init<RangeRequest>): Promise<RangeResponse> {
  return new Promise((resolve, reject) => {
    const whole = RangeResponse.create();
    connection
      .open(
        KVRangeStreamMethod.path,
        {
          onMessage(bytes) {
            const part = RangeStreamResponse.decode(bytes).rangeResponse;
            if (part === undefined) return;
            whole.header ??= part.header;
            for (const kv of part.kvs) whole.kvs.push(kv);
            whole.more ||= part.more;
            whole.count = Math.max(whole.count, part.count);
          },
          onEnd(status) {
            if (status.code === GrpcCode.OK) resolve(whole);
            else reject(clientError(new GrpcError(status), status.code === GrpcCode.DeadlineExceeded));
          },
        },
        deadline,
      )
      .then((call) => call.sendLast(RangeRequest.encode(request)), reject);
  });
}
