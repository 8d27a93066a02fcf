/** gRPC content types: "application/grpc", optionally followed by "+subtype" or ";parameters". */

export const GRPC_CONTENT_TYPE = "application/grpc";
const BASE = GRPC_CONTENT_TYPE;

/** True when a request with this content type is a gRPC call. */
export function isGrpcContentType(value: string | undefined): boolean {
  if (value === undefined || !value.startsWith(BASE)) return false;
  if (value.length === BASE.length) return true;
  const next = value.charAt(BASE.length);
  return next === "+" || next === ";";
}

/**
 * Returns the content type for the response to a gRPC request. Like grpc-go, it echoes the request's subtype and
 * parameters.
 */
export function replyContentType(value: string): string {
  const subtype = value.slice(BASE.length + 1);
  return subtype === "" ? BASE : `${BASE}+${subtype}`;
}
