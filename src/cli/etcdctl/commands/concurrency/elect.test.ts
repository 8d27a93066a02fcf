/** Tests what `etcdctl elect -l` prints when a leader is elected and resigns before the observer handles the events. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { PLAIN_CONNECTION } from "../../../../../test/support/etcdctl-connection.ts";
import { utf8Text } from "../../../../base/bytes.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { WatchService } from "../../../../base/proto/generated/rpc.ts";
import type { CallOpener } from "../../../../client/connection/reopening-stream.ts";
import { EtcdClient } from "../../../../client/etcd-client.ts";
import { startEtcd } from "../../../../start/index.ts";
import { SimplePrinter } from "../../../print/simple-printer.ts";
import { Connection } from "../../connection/connection.ts";
import { observe } from "./elect.ts";

/**
 * Observes an election and returns the printed leaders. A second leader is elected once the first is printed. `opened`
 * replaces the call that opens the first watch.
 */
async function printedLeaders(
  opened: (open: CallOpener, electAndResign: () => Promise<void>) => Promise<CallOpener>,
): Promise<string[]> {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  const connection = await Connection.open(
    { ...PLAIN_CONNECTION, endpoints: [`127.0.0.1:${etcd.port}`] },
    new NodeClock(),
  );
  const electAndResign = async (): Promise<void> => {
    await client.put("office/1", "brief");
    await client.delete("office/1");
  };
  const connect = connection.connect.bind(connection);
  connection.connect = async (...args) => {
    if (args[0] !== WatchService.watch.path) return await connect(...args);
    connection.connect = connect;
    return await opened(await connect(...args), electAndResign);
  };
  const printed: string[] = [];
  let second: Promise<unknown> | undefined;
  const printer = new SimplePrinter(() => undefined, false);
  const isDone = new Promise<void>((resolve) => {
    printer.get = ({ kvs }) => {
      printed.push(...kvs.map(({ value }) => utf8Text(value)));
      if (printed.length === 1) second = client.put("office/2", "next");
      else resolve();
    };
  });
  const observing = observe({ connection, printer, deadline: undefined }, "office");
  try {
    await Promise.race([isDone, observing, delay(10_000, undefined, { ref: false })]);
    return printed;
  } finally {
    process.emit("SIGINT");
    await Promise.all([observing, second]);
    connection.close();
    await client.close();
    await etcd.close();
  }
}

test("elect -l moves on to the next leader when one response has both the election and the resignation of the first", async () => {
  const printed = await printedLeaders(async (open, electAndResign) => {
    await electAndResign();
    return open;
  });
  assert.deepEqual(printed, ["brief", "next"]);
});

test("elect -l moves on to the next leader when the first one's election and resignation arrive together in two responses", async () => {
  const printed = await printedLeaders(async (open, electAndResign) => (listener) => {
    const held: Uint8Array[] = [];
    let count = 0;
    const onMessage = (bytes: Uint8Array): void => {
      held.push(bytes.slice());
      // The first response confirms that the watch was created.
      if (++count === 1) void electAndResign();
      if (count >= 3) for (const each of held.splice(0)) listener.onMessage(each);
    };
    return open({ onMessage, onEnd: (status) => listener.onEnd(status) });
  });
  assert.deepEqual(printed, ["brief", "next"]);
});
