/**
 * The permission matrix: a table of a server's response to every RPC from every kind of caller, with authentication on.
 * `test/real/record-permission-matrix.ts` records etcd's table in test/golden/permission-matrix.golden.json, and
 * `test/security/permission-matrix.test.ts` compares ours with it.
 *
 * Keys k1, k2, k3 and z are there. Callers:
 *
 *   no token, bad token     no user
 *   no role                 a user without roles
 *   reader, writer          READ, or WRITE, on [k, l)
 *   partial                 READWRITE on [k1, k3): the range [k, l) is covered in part
 *   union                   READWRITE on [k, k2) and on [k2, l): covered by two grants together
 *   root
 */
import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { utf8 } from "../../src/base/bytes.ts";
import { PermissionType } from "../../src/base/proto/generated/auth.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { type Caller, type Case, DISABLE, PASSWORD, permissionCases } from "./permission-cases.ts";

/** RPC and its variant -> caller -> "OK" or "<gRPC code> <message>". */
export type PermissionMatrix = Record<string, Record<string, string>>;

const AUTH = "/etcdserverpb.Auth/";

interface Grant {
  readonly permType: PermissionType;
  readonly key: string;
  readonly rangeEnd: string;
}

const GRANTS: Readonly<Record<string, readonly Grant[]>> = {
  reader: [{ permType: PermissionType.READ, key: "k", rangeEnd: "l" }],
  writer: [{ permType: PermissionType.WRITE, key: "k", rangeEnd: "l" }],
  partial: [{ permType: PermissionType.READWRITE, key: "k1", rangeEnd: "k3" }],
  union: [
    { permType: PermissionType.READWRITE, key: "k", rangeEnd: "k2" },
    { permType: PermissionType.READWRITE, key: "k2", rangeEnd: "l" },
  ],
};

const USERS = ["norole", ...Object.keys(GRANTS), "root"] as const;

class MatrixClient {
  readonly #client: Client;
  readonly token: string | undefined;

  constructor(client: Client, token: string | undefined) {
    this.#client = client;
    this.token = token;
  }

  as(token: string | undefined): MatrixClient {
    return new MatrixClient(this.#client, token);
  }

  #metadata(): Metadata {
    const metadata = new Metadata();
    if (this.token !== undefined) metadata.set("token", this.token);
    return metadata;
  }

  unary(path: string, request: Uint8Array): Promise<Uint8Array> {
    const same = (bytes: Buffer): Buffer => bytes;
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + 10_000 };
      const done = (error: ServiceError | null, reply?: Buffer): void => (error ? reject(error) : resolve(reply!));
      this.#client.makeUnaryRequest(path, same, same, Buffer.from(request), this.#metadata(), options, done);
    });
  }

  firstOfStream(path: string, request: Uint8Array): Promise<Uint8Array> {
    const same = (bytes: Buffer): Buffer => bytes;
    return new Promise((resolve, reject) => {
      const stream = this.#client.makeBidiStreamRequest(path, same, same, this.#metadata(), {
        deadline: Date.now() + 10_000,
      });
      stream.on("error", reject);
      stream.on("end", () => reject(new Error("ended without a message")));
      stream.on("data", (reply: Buffer) => {
        resolve(reply);
        stream.cancel();
      });
      stream.write(Buffer.from(request));
      // Keepalive and watch streams stay open, because they end when the client half-closes them.
      if (!/KeepAlive|Watch/.test(path)) stream.end();
    });
  }
}

/** Adds users to a new server, enables authentication, and calls every RPC as every caller. */
export async function permissionMatrix(endpoint: string): Promise<PermissionMatrix> {
  const channel = new Client(endpoint, credentials.createInsecure(), { "grpc.max_receive_message_length": -1 });
  try {
    const anonymous = new MatrixClient(channel, undefined);
    const callers = await prepare(anonymous);
    const root = anonymous.as(callers.find((caller) => caller.user === "root")!.token);
    const matrix: PermissionMatrix = {};
    let n = 0;
    for (const each of permissionCases()) {
      const row: Record<string, string> = {};
      for (const caller of callers) {
        if (each === DISABLE && caller.user === "root") continue;
        n++;
        await each.before?.(root, n);
        row[caller.name] = await outcome(each, anonymous.as(caller.token), each.request(caller, n));
      }
      matrix[each.name] = row;
    }
    return matrix;
  } finally {
    channel.close();
  }
}

async function outcome(each: Case, client: MatrixClient, request: Uint8Array): Promise<string> {
  try {
    const reply = await (each.isStream ? client.firstOfStream(each.path, request) : client.unary(each.path, request));
    return each.refusalIn?.(reply) ?? "OK";
  } catch (error) {
    const { code, details } = error as ServiceError;
    return code === undefined ? String(error) : `${code} ${details}`;
  }
}

async function prepare(anonymous: MatrixClient): Promise<Caller[]> {
  for (const key of ["k1", "k2", "k3", "z"])
    await anonymous.unary(
      "/etcdserverpb.KV/Put",
      rpc.PutRequest.encode(rpc.PutRequest.create({ key: utf8(key), value: utf8("v") })),
    );
  for (const name of USERS) {
    const add = rpc.AuthUserAddRequest.create({ name, password: PASSWORD });
    await anonymous.unary(`${AUTH}UserAdd`, rpc.AuthUserAddRequest.encode(add));
    if (name === "norole") continue;
    await anonymous.unary(`${AUTH}RoleAdd`, rpc.AuthRoleAddRequest.encode(rpc.AuthRoleAddRequest.create({ name })));
    for (const { permType, key, rangeEnd } of GRANTS[name] ?? []) {
      const perm = { permType, key: utf8(key), rangeEnd: utf8(rangeEnd) };
      const grant = rpc.AuthRoleGrantPermissionRequest.create({ name, perm });
      await anonymous.unary(`${AUTH}RoleGrantPermission`, rpc.AuthRoleGrantPermissionRequest.encode(grant));
    }
    const give = rpc.AuthUserGrantRoleRequest.create({ user: name, role: name });
    await anonymous.unary(`${AUTH}UserGrantRole`, rpc.AuthUserGrantRoleRequest.encode(give));
  }
  await anonymous.unary(`${AUTH}AuthEnable`, new Uint8Array(0));
  const callers: Caller[] = [
    { name: "no token", user: "norole", token: undefined },
    { name: "bad token", user: "norole", token: "bad-token.1" },
  ];
  for (const user of USERS) {
    const login = rpc.AuthenticateRequest.create({ name: user, password: PASSWORD });
    const reply = await anonymous.unary(`${AUTH}Authenticate`, rpc.AuthenticateRequest.encode(login));
    const { token } = rpc.AuthenticateResponse.decode(reply);
    callers.push({ name: user === "norole" ? "no role" : user, user, token });
  }
  return callers;
}
