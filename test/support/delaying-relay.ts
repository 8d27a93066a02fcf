/** A TCP relay that adds a round trip time. The bandwidth is not limited. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export interface Relay {
  readonly url: string;
  close(): void;
}

/** Listens on a free port of `host`. */
export async function delayingRelay(
  targetUrl: string,
  { host, roundTripMs }: { readonly host: string; readonly roundTripMs: number },
): Promise<Relay> {
  const target = new URL(targetUrl);
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: target.hostname, port: Number(target.port), noDelay: true });
    forward(near, far, roundTripMs / 2);
    forward(far, near, roundTripMs / 2);
  });
  await once(server.listen(0, host), "listening");
  return { url: `http://${host}:${(server.address() as AddressInfo).port}`, close: () => server.close() };
}

/** Data stays in order, because timers with equal delays fire in order. */
function forward(from: Socket, to: Socket, delayMs: number): void {
  from.on("data", (chunk) => setTimeout(() => to.write(chunk), delayMs));
  from.on("close", () => setTimeout(() => to.end(), delayMs));
  from.on("error", () => from.destroy());
}
