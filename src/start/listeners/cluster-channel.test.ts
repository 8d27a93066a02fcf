import assert from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "../../../test/support/free-port.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { memberAsClient } from "../../wire/client/connection-advice.ts";
import { type ClusterTls, dialCluster } from "./cluster-channel.ts";

test("dialCluster() rejects with a retryable error that names the member's own flags", async () => {
  const options = { clock: new NodeClock(), address: { host: "127.0.0.1", port: await freePort() } };
  const flags = { cert: "", key: "", cacert: "", insecureSkipVerify: false };
  const tls: ClusterTls = { use: "never", isPreferred: false, flags, secondOpinions: undefined, refusal: String };
  await assert.rejects(dialCluster(options, tls), {
    code: GrpcCode.Unavailable,
    unprocessed: true,
    details: /ECONNREFUSED.*not listening.*set --join /,
  });
  const hop = memberAsClient({ address: "--discovery-endpoints", prefix: "--discovery-" });
  await assert.rejects(dialCluster(options, { ...tls, hop }), { details: /set --discovery-endpoints / });
});
