/**
 * Chooses between gRPC and the JSON gateway for downloading a snapshot, so that the member enforces the call's
 * deadline. Used by standbys and `backup run`.
 *
 * On a TLS port that also serves HTTP, as kubeadm's does, stock etcd does not end a gRPC stream at its deadline while
 * the client reads nothing. Its JSON gateway does, because the gateway is itself a gRPC client of that port.
 */
import { concatBytes } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { GrpcError } from "./grpc-error.ts";
import { type BodyRequest, StreamEnded } from "./response-body.ts";

const GATEWAY_CALL = { path: "/v3/maintenance/snapshot", request: undefined, isBidirectional: false };
/**
 * The errors with which the various versions of Go's gRPC server reject a JSON request. Such a port serves only gRPC,
 * and does enforce deadlines.
 */
const ONLY_GRPC = /invalid gRPC request content-type|from server: 415$|RST_STREAM/;
const WARNING =
  "etcd may ignore a snapshot's deadline on this TLS port, and its JSON gateway cannot be used: if this process " +
  "freezes during a snapshot, a defragmentation blocks that member's writes. To avoid that, start the source " +
  "with --listen-client-http-urls";

export interface SnapshotCalls {
  readonly endpoint: string;
  /** Calls the JSON gateway and returns the response body, as `responseBody` yields it. */
  gateway(call: Pick<BodyRequest, keyof typeof GATEWAY_CALL>): AsyncIterable<Uint8Array>;
  grpc(): AsyncIterable<Uint8Array>;
}

type Warn = (warning: string, details: { readonly endpoint: string; readonly reason: string }) => void;

export class SnapshotRoute {
  readonly #warn: Warn;
  #hasWarned = false;
  #gatewayFailure: string | undefined = undefined;

  /** `warn` is called at most once. */
  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** True if the last snapshot failed partway through the gateway's response. The next one then uses gRPC. */
  get hasGatewayFailed(): boolean {
    return this.#gatewayFailure !== undefined;
  }

  /** Yields the snapshot, including the checksum. A chunk may be empty. */
  async *blobs(calls: SnapshotCalls): AsyncGenerator<Uint8Array> {
    const { endpoint } = calls;
    let reason = this.#gatewayFailure;
    this.#gatewayFailure = undefined;
    let hasStarted = false;
    if (reason === undefined)
      try {
        for await (const blobs of gatewayBlobs(calls.gateway(GATEWAY_CALL))) {
          hasStarted ||= blobs.length > 0;
          yield blobs;
        }
        return;
      } catch (error) {
        if (error instanceof StreamEnded) throw error;
        const status = [error, (error as Error).cause].find((each) => each instanceof GrpcError);
        const text = status?.details ?? reasonOf(error);
        // A lost connection does not count as a failure of the gateway.
        if (hasStarted && status?.code !== GrpcCode.Unavailable) this.#gatewayFailure = text;
        if (hasStarted) throw error;
        if (!ONLY_GRPC.test(text)) reason = text;
      }
    for await (const blobs of calls.grpc()) {
      // Warn only once gRPC works. With wrong credentials both routes fail, and the warning would mislead.
      if (reason !== undefined && !this.#hasWarned) {
        this.#hasWarned = true;
        this.#warn(WARNING, { endpoint, reason });
      }
      yield blobs;
    }
  }
}

async function* gatewayBlobs(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest = "";
  for await (const chunk of body) {
    const lines = (rest + Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1")).split("\n");
    rest = lines.pop()!;
    yield concatBytes(lines.map(blobOf));
  }
}

/**
 * Decodes one line of the gateway's response: `{"result":{"blob":BASE64}}`, or an error. etcd 3.5 names the error's
 * code `grpc_code`.
 */
function blobOf(line: string): Uint8Array {
  const { result, error } = parsed(line) ?? {};
  if (typeof result?.blob === "string") return Buffer.from(result.blob, "base64");
  const code = error?.grpc_code ?? error?.code ?? GrpcCode.Unknown;
  if (code === GrpcCode.DeadlineExceeded) throw new StreamEnded("it has reached its deadline");
  const message = `the JSON gateway has ended the snapshot: ${line.slice(0, 200)}`;
  throw new GrpcError({ code, message, trailers: [], unprocessed: false });
}

interface GatewayLine {
  readonly result?: { readonly blob?: unknown };
  readonly error?: { readonly code?: GrpcCode; readonly grpc_code?: GrpcCode };
}

function parsed(line: string): GatewayLine | undefined {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
