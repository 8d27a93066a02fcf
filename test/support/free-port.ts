/**
 * Allocates ports on 127.0.0.1 for servers that must know their port before they listen.
 *
 * The ports lie below the ephemeral range that the system uses for connections and `listen(0)` (from 32768 on Linux),
 * so the system cannot assign one between its allocation and its use. Test files run concurrently: each process
 * reserves a block by listening on its first port until it exits, and allocates the other ports of the block.
 */
import { once } from "node:events";
import { createServer, type Server } from "node:net";

const BLOCK = 64;
const FIRST_BLOCK = 20_480 / BLOCK;
const LAST_BLOCK = 32_768 / BLOCK - 1;

/** Resolves to undefined if the port is in use. */
async function listenOn(port: number): Promise<Server | undefined> {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
    return server.unref();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return undefined;
    throw error;
  }
}

async function* portsOfThisProcess(): AsyncGenerator<number, never> {
  const blocks = LAST_BLOCK - FIRST_BLOCK + 1;
  for (let block = process.pid; ; block++) {
    const first = (FIRST_BLOCK + (block % blocks)) * BLOCK;
    if ((await listenOn(first)) === undefined) continue;
    for (let port = first + 1; port < first + BLOCK; port++) {
      const server = await listenOn(port);
      if (server === undefined) continue;
      await once(server.close(), "close");
      yield port;
    }
  }
}

const ports = portsOfThisProcess();
const released: number[] = [];

export async function freePort(): Promise<number> {
  return released.shift() ?? (await ports.next()).value;
}

/** Allows a port to be allocated again. A long run would otherwise use up all blocks. */
export function releasePort(port: number): void {
  released.push(port);
}
