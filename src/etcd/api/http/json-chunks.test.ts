import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../test/support/prng.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { LeaseTimeToLiveResponse, RangeResponse, TxnResponse } from "../../../base/proto/generated/rpc.ts";
import type { MessageCodec } from "../../../base/proto/message-codec.ts";
import { ArrivingMessage, BrokenOffError } from "./arriving-message.ts";
import { jsonChunks } from "./json-chunks.ts";

const SEED = 1;
const header = { revision: 7, raftTerm: 2 };
const list = (keys: number, valueBytes: number): Parameters<typeof RangeResponse.encode>[0] => ({
  header,
  kvs: Array.from({ length: keys }, (_, at) => ({
    key: Buffer.from(`key ${at}`),
    value: new Uint8Array(valueBytes).fill(at),
  })),
  more: keys > 0,
  count: keys,
});

/** Returns a message that produces each chunk only after the previous one is consumed. */
function onDemand(bytes: Uint8Array, nextLength: () => number): ArrivingMessage {
  let at = 0;
  const addNext = (): void => {
    const piece = bytes.subarray(at, at + nextLength());
    at += piece.length;
    if (piece.length > 0) message.add(piece);
  };
  const message = new ArrivingMessage(bytes.length, addNext);
  addNext();
  return message;
}

test("large responses, including lists in transactions, yield the same JSON in small chunks, however the input is split", async (t) => {
  const inner = { header, succeeded: true, responses: [{ responseRange: list(5000, 100) }, {}] };
  const answers: [codec: MessageCodec<object>, message: Uint8Array][] = [
    [RangeResponse as MessageCodec<object>, RangeResponse.encode(list(5000, 100))],
    [RangeResponse as MessageCodec<object>, RangeResponse.encode(list(2, 200_000))],
    [RangeResponse as MessageCodec<object>, RangeResponse.encode({})],
    [
      LeaseTimeToLiveResponse as MessageCodec<object>,
      LeaseTimeToLiveResponse.encode({ header, ttl: 5, keys: list(40_000, 0).kvs!.map(({ key }) => key!) }),
    ],
    ...[
      [{ responseRange: list(5000, 100) }],
      [
        { responsePut: { header } },
        { responseTxn: inner },
        { responseRange: list(0, 0) },
        { responseRange: list(3000, 90) },
      ],
      [{}, { responseDeleteRange: { header, deleted: 4000, prevKvs: list(4000, 50).kvs! } }],
    ].map((responses): [MessageCodec<object>, Uint8Array] => [
      TxnResponse as MessageCodec<object>,
      TxnResponse.encode({ header, succeeded: true, responses }),
    ]),
  ];
  t.diagnostic(`seed ${SEED}`);
  const random = new Prng(SEED);
  for (const [codec, bytes] of answers) {
    const whole = JSON.stringify(codec.toJson(codec.decode(bytes)));
    const cut = [40, 1000, 300_000].map((bytesMax) => onDemand(bytes, () => 1 + random.integer(bytesMax)));
    for (const message of [ArrivingMessage.of([bytes]), ...cut]) {
      const chunks: string[] = [];
      for await (const piece of jsonChunks(codec, message, new NodeClock())) chunks.push(piece);
      assert.equal(chunks.join(""), whole);
      assert.ok(Math.max(...chunks.map(({ length }) => length)) < 400_000);
    }
  }
});

test("a response that is aborted while its reader waits fails instead of looking complete", async () => {
  const bytes = RangeResponse.encode(list(3, 10));
  for (let arrived = 0; arrived < bytes.length; arrived++) {
    const message = new ArrivingMessage(bytes.length);
    message.add(bytes.subarray(0, arrived));
    setImmediate(() => message.abort("compacted"));
    const chunks = jsonChunks(RangeResponse as MessageCodec<object>, message, new NodeClock());
    await assert.rejects(chunks.next(), new BrokenOffError("compacted"));
  }
});
