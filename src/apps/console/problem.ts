/** Classifies errors into the problem kinds that the page displays. */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { type ErrorKind, EtcdError } from "../../client/errors.ts";
import { ConflictError } from "../inspect/rewind/writer.ts";
import type { Problem } from "./protocol.ts";

/** Thrown for a request that the console itself rejects, as opposed to the cluster. */
export class Refusal extends Error {
  readonly kind: Problem["kind"];

  constructor(kind: Problem["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

const KINDS: Readonly<Partial<Record<ErrorKind, Problem["kind"]>>> = {
  PermissionDenied: "denied",
  UserEmpty: "denied",
  AuthFailed: "denied",
  InvalidAuthToken: "denied",
  Compacted: "compacted",
  FutureRev: "invalid",
  NoLeader: "no-quorum",
  LeaderChanged: "no-quorum",
  Timeout: "unreachable",
  CallTimeout: "unreachable",
  NotConnected: "unreachable",
  ConnectionLost: "unreachable",
};

export function problemOf(error: unknown): Problem {
  if (error instanceof Refusal) return { kind: error.kind, message: error.message };
  if (error instanceof EtcdError) return { kind: KINDS[error.kind] ?? "failed", message: error.message };
  if (error instanceof ConflictError) return { kind: "conflict", message: error.message };
  const hint = error instanceof ToolError && error.hint !== undefined ? `\n${error.hint}` : "";
  return { kind: "failed", message: reasonOf(error) + hint };
}
