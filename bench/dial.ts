/** A connection to a member's client URL, without TLS. */
import { NodeClock } from "../src/base/io/node/clock.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";

export function dial(url: string): Promise<GrpcChannel> {
  const { hostname, port } = new URL(url);
  return GrpcChannel.dial({ clock: new NodeClock(), address: { host: hostname, port: Number(port) } });
}
