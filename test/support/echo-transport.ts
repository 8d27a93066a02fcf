/** A transport with small gRPC test methods and an HTTP test handler, for tests of its client and server sides. */
import { type LogFields, type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import type { ServerCall } from "../../src/wire/grpc/server-call.ts";
import { type HttpExchange, wholeBody } from "../../src/wire/http/http-exchange.ts";
import { Transport, type TransportOptions } from "../../src/wire/server/transport.ts";
import type { ListenerTls } from "../../src/wire/socket/tls-context.ts";
import { echoMethods, type WaitingCalls } from "./echo-methods.ts";
import { ForgetfulInput } from "./forgetful-input.ts";

export interface EchoTransport extends WaitingCalls {
  readonly transport: Transport;
  readonly port: number;
  /** Logged errors. */
  readonly errors: string[];
}

export async function echoTransport(
  options: Partial<TransportOptions> = {},
  tls?: ListenerTls,
  address: { host: string; port: number } | { socketPath: string } = { host: "localhost", port: 0 },
): Promise<EchoTransport> {
  const open = new Set<ServerCall>();
  const cancelled: string[] = [];
  const errors: string[] = [];
  const logger: Logger = {
    ...SILENT_LOGGER,
    error: (message: string, fields?: LogFields) => errors.push(`${message} ${JSON.stringify(fields)}`),
  };
  const transport = new Transport({
    clock: new NodeClock(),
    logger,
    router: echoMethods({ open, cancelled }),
    http: echoHttp,
    input: new ForgetfulInput(),
    ...options,
  });
  const { port } = await transport.listen(address, tls);
  return { transport, port, open, cancelled, errors };
}

/**
 * GET /hello, POST /size (counts the body), POST /echo (streams it back), GET /hang, GET /throw; anything else is 404.
 */
function echoHttp(exchange: HttpExchange): void {
  const plain = { "content-type": "text/plain" };
  const serve = async (): Promise<void> => {
    switch (exchange.path) {
      case "/hello":
        await wholeBody(exchange.bodyStream(), 1_000_000);
        exchange.respond(200, plain, `hello ${exchange.query} ${exchange.httpVersion} ${exchange.header("host")}\n`);
        return;
      case "/size":
        try {
          exchange.respond(200, plain, String((await wholeBody(exchange.bodyStream(), 1_000_000)).length));
        } catch (error) {
          exchange.respond(413, plain, (error as Error).name);
        }
        return;
      case "/echo":
        exchange.start(200, plain);
        for await (const piece of exchange.bodyStream()) await exchange.write(piece);
        exchange.end();
        return;
      case "/hang":
        return;
      case "/none":
        exchange.respond(204, {}, "");
        return;
      default:
        exchange.respond(404, plain, "not found");
    }
  };
  if (exchange.path === "/throw") throw new Error("a bug");
  serve().catch((error: unknown) => {
    if ((error as Error).name !== "ClientGoneError") throw error;
  });
}
