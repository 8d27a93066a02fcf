/** Calls that reach a simulated member through its gRPC handlers, and so pass its request gate. */
import { FakeCall } from "../support/fake-call.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

/** Begins a unary call if `message` is given, otherwise a stream. */
export function beginCall({ running }: SimulatedNode, path: string, message?: Uint8Array): FakeCall {
  const call = Object.assign(new FakeCall(), { method: path });
  const method = running!.methods.get(path)!;
  if (method.kind === "unary") method.handle(call, message!);
  else method.open(call);
  return call;
}

/** Resolves to the call once it has ended, or after a second. */
export async function unaryCall(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  path: string,
  message: Uint8Array,
): Promise<FakeCall> {
  const call = beginCall(node, path, message);
  await cluster.runUntil(() => call.finished, 1000);
  return call;
}
