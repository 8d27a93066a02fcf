/** Tells what is left of a cluster, for the commands that are needed during an outage. */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { EtcdError } from "../../../client/errors.ts";
import { ALL_KEYS } from "./key-span.ts";
import type { Source } from "./source.ts";

export interface Outage {
  readonly error: EtcdError;
  /** True if a member still serves its own data. */
  readonly hasMember: boolean;
}

/** `member` is the same cluster, read without a quorum. Returns undefined if it responds, even with a refusal. */
export async function outageOf(cluster: Source, member: Source): Promise<Outage | undefined> {
  const error = await failureOf(cluster);
  if (error === undefined) return undefined;
  const isConnected = ![error, error.cause].some((each) => each instanceof EtcdError && each.kind === "NotConnected");
  return { error, hasMember: isConnected && (await failureOf(member)) === undefined };
}

export function isOutage(error: unknown): error is EtcdError {
  return (
    error instanceof EtcdError && (error.code === GrpcCode.Unavailable || error.code === GrpcCode.DeadlineExceeded)
  );
}

function failureOf(source: Source): Promise<EtcdError | undefined> {
  return source.view(ALL_KEYS).then(
    () => undefined,
    (error: unknown) => (isOutage(error) ? error : undefined),
  );
}
