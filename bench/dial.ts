/** A connection to a member's client URL, without TLS. */
import { NodeClock } from "../src/io/node/clock.ts";
import { GrpcChannel } from "../src/net/transport/client/grpc-channel.ts";

export function dial(url: string): Promise<GrpcChannel> {
  const { hostname, port } = new URL(url);
  return GrpcChannel.dial({ clock: new NodeClock(), address: { host: hostname, port: Number(port) } });
}
