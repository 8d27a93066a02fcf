import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer, get } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { basename, join } from "node:path";
import { test } from "node:test";
import { OddCertificate } from "../../../test/support/odd-certificates.ts";
import { repository } from "../../../test/support/repository.ts";
import {
  currentResponseOf,
  descriptorOf,
  findReadFields,
  handleOf,
  httpParserOf,
  rawSessionOf,
  readControlOf,
  serverContextOf,
  setOnRead,
  socketBelow,
  verifierOf,
} from "./node-internals.ts";

const ACCESSORS = [currentResponseOf, httpParserOf, rawSessionOf, readControlOf, socketBelow, verifierOf];
const takesOnRead = (socket: Socket): boolean =>
  setOnRead(socket, findReadFields(), new Uint8Array(1), () => undefined);

test("this Node has every private field that the transport uses", async (t) => {
  const { cert, key } = new OddCertificate("server");
  const server = createServer({ cert, key }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  get({ host: "127.0.0.1", port, rejectUnauthorized: false, agent: false }).on("error", () => undefined);
  const [{ socket }] = await once(server, "request");
  for (const accessor of ACCESSORS) assert.notEqual(accessor(socket), undefined, accessor.name);
  assert.notEqual(serverContextOf(server), undefined);
  assert.equal(descriptorOf(handleOf(socketBelow(socket)!)) >= 0, process.platform !== "win32");
  assert.ok(takesOnRead(socketBelow(socket)!));
});

test("a field that is missing or has another shape is reported as absent", () => {
  for (const value of [undefined, null, 1, {}, { fd: "3", readStop: 1, getSession: 1, verifyError: 1 }]) {
    const socket = { _handle: value, _parent: value, _httpMessage: value, parser: value } as unknown as Socket;
    for (const accessor of ACCESSORS) assert.equal(accessor(socket), undefined, accessor.name);
    assert.equal(descriptorOf(handleOf(socket)), -1);
    assert.equal(takesOnRead(socket), false);
  }
});

test("no other source file uses Node's private fields", () => {
  const root = join(repository, "src");
  const users = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .filter((path) => /\b_(handle|parent|sharedCreds|httpMessage)\b/.test(readFileSync(join(root, path), "utf8")));
  assert.deepEqual(
    users.map((path) => basename(path, ".ts")),
    ["node-internals"],
  );
});
