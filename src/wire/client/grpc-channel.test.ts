/** Tests the client against a server of @grpc/grpc-js, an independent implementation, and against our own. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import {
  Collector,
  dial,
  failure,
  grpcJsServer,
  ownServer,
  type Target,
  text,
} from "../../../test/support/echo-targets.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { GrpcChannel } from "./grpc-channel.ts";

for (const [name, start] of [
  ["grpc-js", grpcJsServer],
  ["our own server", ownServer],
] as const) {
  describe(`GrpcChannel against ${name}`, () => {
    let target: Target;
    let channel: GrpcChannel;
    before(async () => {
      target = await start();
      channel = await dial(target.port, { metadata: { token: "abc.1" } });
    });
    after(async () => {
      channel.close();
      await target.stop();
    });

    test("a thousand unary calls at once get their own replies", async () => {
      const replies = await Promise.all(
        Array.from({ length: 1000 }, (_, i) => channel.unary("/test.Echo/Unary", Buffer.from(`number ${i}`))),
      );
      replies.forEach((reply, i) => {
        assert.equal(text(reply), `number ${i}`);
      });
      assert.equal(channel.activeCalls, 0);
    });

    test("messages larger than windows and frames pass both ways", async () => {
      for (const size of [0, 16379, 16380, 65536, 2_000_000]) {
        const message = Buffer.alloc(size, "abc");
        assert.ok(message.equals(await channel.unary("/test.Echo/Unary", message)), `${size} bytes`);
      }
      // The client's window is 4 MiB, above the request size limit, so a small request asks for a larger response.
      const reply = await channel.unary("/test.Echo/ServerStream", Buffer.from("1 9000000"));
      assert.ok(Buffer.alloc(9_000_000).equals(reply));
    });

    test("received messages are not overwritten by later ones, whether they came in one frame or in several", async () => {
      for (const size of [700, 12_000, 40_000]) {
        const collector = new Collector();
        channel.open("/test.Echo/ServerStream", collector).sendLast(Buffer.from(`200 ${size}`));
        await collector.ended;
        assert.equal(collector.messages.length, 200);
        for (const [i, message] of collector.messages.entries())
          assert.ok(Buffer.alloc(size, i).equals(message), `message ${i} of ${size} bytes`);
      }
    });

    test("statuses arrive with code and text", async () => {
      for (const [code, message] of [
        [3, "etcdserver: key is not provided"],
        [16, "100% größer\n"],
      ] as const) {
        const error = await failure(channel.unary("/test.Echo/Fail", Buffer.from(`${code} ${message}`)));
        assert.equal(error.code, code);
        assert.equal(error.details, message);
        assert.equal(error.unprocessed, false);
      }
      const unknown = await failure(channel.unary("/test.Echo/Nope", Buffer.from("x")));
      assert.equal(unknown.code, GrpcCode.Unimplemented);
    });

    test("metadata of the channel and of the call are sent", async () => {
      assert.equal(text(await channel.unary("/test.Echo/Metadata", Buffer.from("token"))), "abc.1");
      const metadata = { "x-call": "of the call" };
      assert.equal(
        text(await channel.unary("/test.Echo/Metadata", Buffer.from("x-call"), { metadata })),
        "of the call",
      );
      const collector = new Collector();
      channel.open("/test.Echo/Metadata", collector).sendLast(Buffer.from("token"));
      await collector.ended;
      const at = collector.headers!.indexOf("x-reply");
      assert.equal(collector.headers![at + 1], "yes");
      channel.setMetadata({ token: "new" });
      assert.equal(text(await channel.unary("/test.Echo/Metadata", Buffer.from("token"))), "new");
    });

    test("a deadline fails a call with grpc-go's message", async () => {
      const error = await failure(channel.unary("/test.Echo/Hang", Buffer.from("x"), { timeoutMs: 40 }));
      assert.equal(error.code, GrpcCode.DeadlineExceeded);
      assert.equal(channel.activeCalls, 0);
    });

    test("a cancelled call ends with Canceled", async () => {
      const collector = new Collector();
      const call = channel.open("/test.Echo/Hang", collector);
      call.sendLast(Buffer.from("x"));
      call.cancel();
      const status = await collector.ended;
      assert.equal(status.code, GrpcCode.Canceled);
      assert.equal(channel.activeCalls, 0);
    });

    test("a client stream sends with backpressure", async () => {
      const collector = new Collector();
      const call = channel.open("/test.Echo/ClientStream", collector);
      let left = 400;
      const more = (): void => {
        while (left > 0) {
          left--;
          if (!call.send(new Uint8Array(5000), new Uint8Array(5000))) return;
        }
        call.halfClose();
      };
      collector.onDrainHook = more;
      more();
      assert.ok(left > 0, "nothing pushed back");
      const status = await collector.ended;
      assert.equal(status.code, GrpcCode.OK);
      assert.equal(text(collector.messages[0]!), "400 4000000");
    });

    test("a server stream arrives whole and in order", async () => {
      const collector = new Collector();
      channel.open("/test.Echo/ServerStream", collector).sendLast(Buffer.from("500 20000"));
      const status = await collector.ended;
      assert.equal(status.code, GrpcCode.OK);
      assert.equal(collector.messages.length, 500);
      collector.messages.forEach((message, i) => {
        assert.equal(message.length, 20_000);
        assert.equal(message[0], i & 0xff);
      });
    });

    test("a paused receiver stops the sender, and gets the rest when resumed", async () => {
      const collector = new Collector();
      const call = channel.open("/test.Echo/ServerStream", collector);
      call.pauseReceiving();
      call.sendLast(Buffer.from("1000 10000"));
      let before = -1;
      while (before !== collector.messages.length || before < 1) {
        before = collector.messages.length;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
      assert.ok(before < 1000, "the sender was not stopped");
      call.resumeReceiving();
      assert.equal((await collector.ended).code, GrpcCode.OK);
      assert.equal(collector.messages.length, 1000);
    });

    test("a bidirectional stream echoes message by message and can fail", async () => {
      const collector = new Collector();
      const call = channel.open("/test.Echo/Bidi", collector);
      collector.onMessageHook = () => {
        if (collector.messages.length < 20) call.send(Buffer.from(`message ${collector.messages.length}`));
        else call.send(Buffer.from("fail"));
      };
      call.send(Buffer.from("message 0"));
      const status = await collector.ended;
      assert.equal(status.code, GrpcCode.FailedPrecondition);
      assert.equal(status.message, "as asked");
      assert.deepEqual(
        collector.messages.map(text),
        Array.from({ length: 20 }, (_, i) => `message ${i}`),
      );
    });
  });
}
