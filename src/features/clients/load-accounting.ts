/** Gives each call its meter, and serves the RPC that reports the load. */
import { idHex, utf8 } from "../../base/bytes.ts";
import type { MemberLoad } from "../../base/client-load.ts";
import { RESOURCES_SHOWN } from "../../base/client-load.ts";
import { CLIENT_LOAD } from "../../base/proto/client-load-method.ts";
import { SnapshotResponse } from "../../base/proto/generated/rpc.ts";
import { unaryMethod } from "../../etcd/api/grpc/unary-method.ts";
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type Job, timerJob } from "../../etcd/member/upkeep/job.ts";
import type { GrpcMethod, GrpcRouter } from "../../wire/grpc/server-call.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";
import { type Accounts, ClientMeter } from "./client-meter.ts";
import { requireReaderOfAllKeys } from "./permission.ts";
import { Ledger, PERIOD_MS } from "./rules/ledger.ts";
import { loadReport, type WatchingClient } from "./rules/load-report.ts";
import { ResourceSampler } from "./rules/resource-sampler.ts";

type LoadHost = Pick<Member, "clock" | "memberId" | "state">;
type Services = Pick<MemberServices, "gate" | "watches">;

export class LoadAccounting {
  readonly job: Job;
  readonly #member: LoadHost;
  readonly #services: Services;
  readonly #connections: Iterable<ConnectionInfo>;
  readonly #accounts: Accounts;

  constructor(member: LoadHost, services: Services, connections: Iterable<ConnectionInfo>) {
    const { clock } = member;
    const ledger = new Ledger(clock.now());
    const sampler = new ResourceSampler((key) => member.state.store.usage.resourceOf(key)?.prefix);
    this.#member = member;
    this.#services = services;
    this.#connections = connections;
    this.#accounts = { ledger, sampler };
    this.job = timerJob(clock, { periodMs: PERIOD_MS }, () => {
      ledger.beginPeriod(clock.now());
      sampler.beginPeriod();
    });
  }

  /** Adds the RPC, and meters all methods. */
  methods(methods: GrpcRouter): GrpcRouter {
    const own = unaryMethod(this.#services.gate, { ...CLIENT_LOAD, learnerMay: true }, (_request, identity) => {
      requireReaderOfAllKeys(this.#member, identity);
      return SnapshotResponse.create({ blob: utf8(JSON.stringify(this.#report())) });
    });
    return new Map([...methods, own].map(([path, method]) => [path, metered(method, this.#accounts)]));
  }

  #report(): MemberLoad {
    const { clock, memberId } = this.#member;
    const report = loadReport({
      periods: this.#accounts.ledger.periods(),
      nowMs: clock.now(),
      connections: Array.from(this.#connections, (connection) => ClientMeter.clientOf(connection)),
      watchStreams: this.#watchStreams(),
    });
    return { memberId: idHex(memberId), ...report };
  }

  *#watchStreams(): Iterable<WatchingClient> {
    const { sampler } = this.#accounts;
    for (const { meter, watchers } of this.#services.watches.calls) {
      if (!(meter instanceof ClientMeter)) continue;
      const resources = (): string[] => {
        const names: string[] = [];
        for (const { key, end } of watchers.values())
          if (names.push(sampler.nameOf(key, end !== undefined)) === RESOURCES_SHOWN) break;
        return names;
      };
      yield { client: meter.tally, watches: watchers.size, resources };
    }
  }
}

function metered(method: GrpcMethod, accounts: Accounts): GrpcMethod {
  if (method.kind === "stream")
    return {
      ...method,
      open(call) {
        call.meter = ClientMeter.of(call, accounts);
        method.open(call);
      },
    };
  return {
    kind: "unary",
    handle(call, message) {
      call.meter = ClientMeter.of(call, accounts);
      method.handle(call, message);
    },
  };
}
