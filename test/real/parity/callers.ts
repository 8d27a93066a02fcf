/**
 * The callers while authentication is on. Each member issues its own tokens, so a caller is a name that maps to one
 * token per member. root always has all permissions; alice and bob gain and lose roles through the random calls.
 */
import { utf8 } from "../../../src/base/bytes.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../src/base/proto/message-codec.ts";
import type { Prng } from "../../support/prng.ts";
import { enveloped, type Headers } from "./grpc-wire.ts";
import type { Maker, Twin, Twins } from "./twins.ts";

const PASSWORD = "pw";
const NAMES = ["root", "alice", "bob"];

export class Callers {
  readonly #twins: Twins;
  readonly #tokens: Map<string, string> = new Map();

  constructor(twins: Twins) {
    this.#twins = twins;
  }

  /** Makes the users, some roles and grants, and turns authentication on. */
  async enable(): Promise<void> {
    const { AuthService: Auth } = rpc;
    const READWRITE = 2;
    const steps: [MethodInfo, object][] = [];
    for (const name of NAMES) steps.push([Auth.userAdd as unknown as MethodInfo, { name, password: PASSWORD }]);
    for (const name of ["root", "readers"]) steps.push([Auth.roleAdd as unknown as MethodInfo, { name }]);
    steps.push([Auth.userGrantRole as unknown as MethodInfo, { user: "root", role: "root" }]);
    steps.push([Auth.userGrantRole as unknown as MethodInfo, { user: "alice", role: "readers" }]);
    const perm = { permType: READWRITE, key: utf8("k"), rangeEnd: utf8("l") };
    steps.push([Auth.roleGrantPermission as unknown as MethodInfo, { name: "readers", perm }]);
    steps.push([Auth.authEnable as unknown as MethodInfo, {}]);
    for (const [method, request] of steps)
      await this.#twins.both((twin) => twin.wire.call(method.path, enveloped(method.request.encode(request)), 10_000));
    await this.logIn();
  }

  /** Gets new tokens for all callers. Called after a restart, and occasionally in between. */
  async logIn(): Promise<void> {
    for (const name of NAMES) {
      const request = rpc.AuthenticateRequest.encode({ name, password: PASSWORD });
      await this.#twins.both(async (twin) => {
        const answer = await twin.wire.call("/etcdserverpb.Auth/Authenticate", enveloped(request), 10_000);
        const [message] = answer.messages;
        if (message !== undefined)
          this.#tokens.set(tokenKey(twin.maker, name), rpc.AuthenticateResponse.decode(message).token);
      });
    }
  }

  /** Picks a caller: mostly root, so that calls take effect. Undefined means a call without a token. */
  pick(random: Prng): string | undefined {
    return random.chance(0.6) ? "root" : random.pick([undefined, "nobody", ...NAMES]);
  }

  token(twin: Twin, name: string): string {
    return this.#tokens.get(tokenKey(twin.maker, name)) ?? "abcdefghijklmnop.1";
  }

  headers(twin: Twin, name: string | undefined): Headers {
    return name === undefined ? {} : { token: this.token(twin, name) };
  }
}

const tokenKey = (maker: Maker, name: string): string => `${maker} ${name}`;
