import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { HandClock } from "../../test/support/fake-call.ts";
import { freePort } from "../../test/support/free-port.ts";
import { hostUrl } from "../base/go/go-url.ts";
import { SILENT_LOGGER } from "../base/io/logger.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../etcd/member/config/default-config.ts";
import { closePorts, type ReservedPorts } from "./listeners/listeners.ts";
import { portReserver } from "./starting-ports.ts";

const PAIR = "a=http://127.0.0.1:1,b=http://127.0.0.1:2";

/**
 * Returns what happens to a client connection within two seconds, in each of two runs of the member. Asserts that peer
 * connections always wait.
 */
async function outcomes(flags: Partial<ServerConfig>, hasData: boolean): Promise<string> {
  const [client, peer] = [await freePort(), await freePort()];
  const urls = (port: number) => [hostUrl("http", `127.0.0.1:${port}`)];
  const config = { ...DEFAULT_SERVER_CONFIG, ...flags, listenClientUrls: urls(client), listenPeerUrls: urls(peer) };
  const clock = new HandClock();
  const reserve = portReserver(config, { hasData, connectionsMax: 100 }, { clock, logger: SILENT_LOGGER });
  const outcomeAt = async (ports: ReservedPorts, port: number): Promise<string> => {
    const accepted = ports.has(`127.0.0.1:${port}`) && once(ports.get(`127.0.0.1:${port}`)!.server, "connection");
    const socket = connect(port, "127.0.0.1");
    const failure = await once(socket, "connect").then(
      () => undefined,
      (error) => error.code,
    );
    if (failure !== undefined) return failure;
    const [held] = (await accepted) || [];
    clock.advance(1999);
    assert.ok(!held.destroyed);
    clock.advance(1);
    socket.destroy();
    return held.destroyed ? "closed" : "waits";
  };
  const seen: string[] = [];
  for (let run = 0; run < 2; run++) {
    const ports = await reserve();
    seen.push(await outcomeAt(ports, client));
    assert.equal(await outcomeAt(ports, peer), "waits");
    closePorts(ports);
  }
  assert.equal(clock.timers, 0);
  return seen.join(", then ");
}

for (const [member, flags, hasData, expected] of [
  ["a founder", { initialCluster: PAIR }, false, "waits"],
  ["the only member at its restart", {}, true, "waits"],
  ["one of several at its restart", { initialCluster: PAIR }, true, "closed"],
  ["an added member", { initialCluster: PAIR, initialClusterState: "existing" }, false, "closed"],
  ["a wiped member under auto", { initialCluster: PAIR, autoBootstrap: true }, false, "ECONNREFUSED"],
  ["a member with --join", { join: ["http://127.0.0.1:1"] }, false, "ECONNREFUSED"],
  ["a member with --join at its restart", { join: ["http://127.0.0.1:1"] }, true, "closed"],
] as const)
  test(`a client's connection to ${member}: ${expected}; after a repair or a search it is refused`, async () => {
    assert.equal(await outcomes(flags, hasData), `${expected}, then ECONNREFUSED`);
  });
