/**
 * Every kind of invalid token, to real etcd and to ours with the same signing key. Both must reject every kind of call
 * alike, and keep running. Needs the program etcd (see reference.ts).
 */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { SignJWT } from "jose";
import { utf8 } from "../../src/base/bytes.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { LeaderRequest } from "../../src/base/proto/generated/election.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import type { GrpcError } from "../../src/wire/client/grpc-error.ts";
import { missing, OUR_ETCD, reference, startMember, temporaryFolder } from "./reference.ts";

const own = generateKeyPairSync("ec", { namedCurve: "P-256" });
const other = generateKeyPairSync("ec", { namedCurve: "P-256" });
const publicPem = own.publicKey.export({ type: "spki", format: "pem" }).toString();
const NOW = Math.floor(Date.now() / 1000);

type Claims = Readonly<Record<string, unknown>>;
const signed = (claims: Claims, key = own.privateKey, expires = NOW + 3600): Promise<string> =>
  new SignJWT({ ...claims }).setProtectedHeader({ alg: "ES256", typ: "JWT" }).setExpirationTime(expires).sign(key);

/** Users and roles change seven times until authentication is on, which gives the current auth revision. */
async function tokens(revision: number): Promise<Readonly<Record<string, string>>> {
  const claims = { username: "root", revision };
  const good = await signed(claims);
  const [head, body, signature] = good.split(".") as [string, string, string];
  const confused = new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).setExpirationTime(NOW + 3600);
  return {
    good,
    "with the word Bearer": `Bearer ${good}`,
    none: "",
    garbage: "garbage",
    "of the simple kind": "abcdefghijklmnop.7",
    expired: await signed(claims, own.privateKey, NOW - 10),
    "of another key": await signed(claims, other.privateKey),
    "of no method": `${Buffer.from('{"alg":"none","typ":"JWT"}').toString("base64url")}.${body}.`,
    "signed with the public key": await confused.sign(utf8(publicPem)),
    "cut off": good.slice(0, -4),
    "without a signature": `${head}.${body}.`,
    "with other claims": `${head}.${Buffer.from(JSON.stringify({ ...claims, x: 1 })).toString("base64url")}.${signature}`,
    "of an earlier revision": await signed({ username: "root", revision: revision - 1 }),
    "of a later revision": await signed({ username: "root", revision: revision + 1 }),
    "of a user who is not there": await signed({ username: "nobody", revision }),
    "without a user": await signed({ revision }),
    "without a revision": await signed({ username: "root" }),
    "with a revision in words": await signed({ username: "root", revision: "seven" }),
  };
}

const CALLS: readonly (readonly [path: string, request: Uint8Array])[] = [
  ["/etcdserverpb.KV/Range", rpc.RangeRequest.encode({ key: utf8("a") })],
  ["/etcdserverpb.KV/Range", rpc.RangeRequest.encode({ key: utf8("a"), serializable: true })],
  ["/etcdserverpb.KV/Put", rpc.PutRequest.encode({ key: utf8("a") })],
  ["/etcdserverpb.KV/Txn", rpc.TxnRequest.encode({})],
  ["/etcdserverpb.KV/DeleteRange", rpc.DeleteRangeRequest.encode({ key: utf8("a") })],
  ["/etcdserverpb.KV/Compact", rpc.CompactionRequest.encode({ revision: 999 })],
  ["/etcdserverpb.Lease/LeaseGrant", rpc.LeaseGrantRequest.encode({ id: 7n, ttl: 100 })],
  ["/etcdserverpb.Lease/LeaseRevoke", rpc.LeaseRevokeRequest.encode({ id: 7n })],
  ["/etcdserverpb.Lease/LeaseLeases", rpc.LeaseLeasesRequest.encode({})],
  ["/etcdserverpb.Lease/LeaseTimeToLive", rpc.LeaseTimeToLiveRequest.encode({ id: 7n })],
  ["/etcdserverpb.Cluster/MemberList", rpc.MemberListRequest.encode({})],
  ["/etcdserverpb.Cluster/MemberRemove", rpc.MemberRemoveRequest.encode({ id: 1n })],
  ["/etcdserverpb.Maintenance/Status", rpc.StatusRequest.encode({})],
  ["/etcdserverpb.Maintenance/HashKV", rpc.HashKVRequest.encode({})],
  ["/etcdserverpb.Auth/AuthStatus", rpc.AuthStatusRequest.encode({})],
  ["/etcdserverpb.Auth/UserList", rpc.AuthUserListRequest.encode({})],
  ["/v3electionpb.Election/Leader", LeaderRequest.encode({ name: utf8("l") })],
];

async function outcomes(command: readonly string[]): Promise<Readonly<Record<string, string>>> {
  const folder = temporaryFolder("tokens");
  const [publicFile, privateFile] = ["public.pem", "private.pem"].map((name) => join(folder.path, name));
  writeFileSync(publicFile!, publicPem);
  writeFileSync(privateFile!, own.privateKey.export({ type: "sec1", format: "pem" }));
  const options = `jwt,sign-method=ES256,ttl=1h,pub-key=${publicFile},priv-key=${privateFile}`;
  const member = await startMember({
    command,
    dataDir: join(folder.path, "data"),
    args: ["--auth-token", options, "--bcrypt-cost", "4"],
  });
  try {
    const address = { host: "127.0.0.1", port: member.clientPort };
    const channel = await GrpcChannel.dial({ clock: new NodeClock(), address });
    const ask = (path: string, request: Uint8Array, token: string): Promise<string> =>
      channel.unary(path, request, token === "" ? {} : { metadata: { token } }).then(
        () => "OK",
        (error: GrpcError) => `${error.code} ${error.details}`,
      );
    const auth = "/etcdserverpb.Auth/";
    await channel.unary(`${auth}UserAdd`, rpc.AuthUserAddRequest.encode({ name: "root", password: "secret" }));
    await channel.unary(`${auth}RoleAdd`, rpc.AuthRoleAddRequest.encode({ name: "root" }));
    await channel.unary(`${auth}UserGrantRole`, rpc.AuthUserGrantRoleRequest.encode({ user: "root", role: "root" }));
    await channel.unary(`${auth}AuthEnable`, new Uint8Array(0));
    const login = rpc.AuthenticateRequest.encode({ name: "root", password: "secret" });
    const { token } = rpc.AuthenticateResponse.decode(await channel.unary(`${auth}Authenticate`, login));
    const status = await channel.unary(`${auth}AuthStatus`, new Uint8Array(0), { metadata: { token } });
    const { authRevision } = rpc.AuthStatusResponse.decode(status);
    const found: Record<string, string> = {};
    for (const [kind, bad] of Object.entries(await tokens(authRevision)))
      for (const [path, request] of CALLS) {
        const key = `${kind}: ${path}`;
        found[found[key] === undefined ? key : `${key} again`] = await ask(path, request, bad);
      }
    for (const password of ["wrong", ""]) {
      const refused = rpc.AuthenticateRequest.encode({ name: "root", password });
      found[`login with "${password}"`] = await ask(`${auth}Authenticate`, refused, "");
    }
    // The server must still serve an authorized caller afterwards.
    assert.equal(await ask("/etcdserverpb.KV/Put", rpc.PutRequest.encode({ key: utf8("b") }), token), "OK");
    channel.close();
    return found;
  } finally {
    await member.stop();
    folder.remove();
  }
}

test("we reject bad tokens as etcd does, and the server keeps running", { skip: missing("etcd") }, async () => {
  const theirs = await outcomes([reference("etcd")!]);
  const ours = await outcomes(OUR_ETCD);
  assert.deepEqual(ours, theirs);
  assert.equal(ours["good: /etcdserverpb.KV/Range"], "OK");
  assert.equal(ours["of no method: /etcdserverpb.KV/Range"], "16 etcdserver: invalid auth token");
});
