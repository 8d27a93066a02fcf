import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { utf8 } from "../../../base/bytes.ts";
import { allocateWithHeadroom } from "../../../base/memory/headroom.ts";
import { InternalRaftRequest } from "../../../base/proto/generated/raft-internal.ts";
import { AuthUserAddRequest, PutRequest } from "../../../base/proto/generated/rpc.ts";
import { allocate } from "../../../base/proto/slab.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "./raft-request.ts";

test("an embedded request equals the generated encoding and reads back the same", async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 40 }),
      fc.uint8Array({ maxLength: 300 }),
      fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
      fc.constantFrom("", "root", "jürgen"),
      fc.nat(),
      (key, value, id, username, authRevision) => {
        const put = PutRequest.create({ key, value });
        const payload = encodeRaftRequest(RequestField.Put, PutRequest.encode(put), id, {
          username,
          revision: authRevision,
        });
        assert.deepEqual(payload, InternalRaftRequest.encode({ put, header: { id, username, authRevision } }));
        const reader = new RaftRequestReader();
        reader.read(payload);
        assert.equal(reader.field, RequestField.Put);
        assert.deepEqual(PutRequest.decode(payload, reader.start, reader.end), put);
        assert.equal((BigInt(reader.idPrefix) << 48n) | BigInt(reader.idSuffix), id);
        assert.equal(reader.username, username);
        assert.equal(reader.authRevision, authRevision);
      },
    ),
  );
});

test("a request with free space around it is wrapped in place, unless the header's user name is too long", () => {
  const put = PutRequest.create({ key: utf8("big"), value: new Uint8Array(100_000).fill(7) });
  const encoded = PutRequest.encode(put);
  for (const username of ["", "root", "r".repeat(200)]) {
    const request = allocateWithHeadroom(encoded.length);
    request.set(encoded);
    const payload = encodeRaftRequest(RequestField.Put, request, 2n ** 64n - 1n, { username, revision: 3 });
    assert.deepEqual(
      payload,
      InternalRaftRequest.encode({ put, header: { id: 2n ** 64n - 1n, username, authRevision: 3 } }),
    );
    assert.equal(payload.buffer === request.buffer, username.length < 200);
    const again = encodeRaftRequest(RequestField.Put, request, 1n, { username, revision: 3 });
    assert.notEqual(again.buffer, payload.buffer, "an entry is never written over");
  }
});

test("requests with a field number above the header's follow it, as Go writes them", () => {
  const authUserAdd = AuthUserAddRequest.create({ name: "alice", hashedPassword: "aGFzaA==" });
  const payload = encodeRaftRequest(RequestField.AuthUserAdd, AuthUserAddRequest.encode(authUserAdd), 7n, {
    username: "root",
    revision: 3,
  });
  assert.deepEqual(
    payload,
    InternalRaftRequest.encode({ authUserAdd, header: { id: 7n, username: "root", authRevision: 3 } }),
  );
});

test("the outer ID wins over the header's", () => {
  const reader = new RaftRequestReader();
  reader.read(InternalRaftRequest.encode({ id: 5n, put: { key: utf8("a") }, header: { id: 9n } }));
  assert.equal(reader.idSuffix, 5);
});

test("a reader keeps no state from the previous entry, so an entry without a user is not attributed to root", () => {
  const reader = new RaftRequestReader();
  reader.read(Uint8Array.of(0x12, 0));
  reader.read(encodeRaftRequest(RequestField.Put, utf8("put"), 2n ** 64n - 1n, { username: "root", revision: 3 }));
  reader.read(new Uint8Array(0));
  assert.deepEqual(reader, new RaftRequestReader());
});

test("truncated payloads are rejected and never read out of bounds", () => {
  const payload = encodeRaftRequest(
    RequestField.Put,
    PutRequest.encode({ key: utf8("key"), value: utf8("value") }),
    2n ** 63n,
    { username: "u", revision: 1 },
  );
  const whole = new RaftRequestReader();
  whole.read(payload);
  for (let cut = 1; cut < payload.length; cut++) {
    const reader = new RaftRequestReader();
    try {
      reader.read(payload.subarray(0, cut));
    } catch (error) {
      assert.equal((error as Error).name, "ProtoError");
      continue;
    }
    // A cut between two fields leaves a shorter, valid message.
    assert.ok(reader.end <= cut);
  }
});

test("entries, which stay in the Raft log, do not keep alive the memory of reads received between them", () => {
  const buffers = new Set<ArrayBufferLike>();
  for (let id = 1n; id <= 100n; id++) {
    buffers.add(encodeRaftRequest(RequestField.Put, PutRequest.encode({ key: utf8("k") }), id).buffer);
    for (let read = 0; read < 64; read++) allocate(1000);
  }
  assert.ok(buffers.size <= 2, `${buffers.size} slabs`);
});
