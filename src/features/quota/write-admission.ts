/**
 * Checks a write against the quota guard and the prefix quotas (`features/quota/rules/admission.ts`) before it is
 * proposed, and logs writes that exceed a prefix quota.
 */

import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { TxnRequest } from "../../base/proto/generated/rpc.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../../etcd/state/auth/auth-info.ts";
import { refuseTxn } from "../../etcd/state/auth/request-permission.ts";
import type { Limits } from "./limits.ts";
import type { PrefixQuota } from "./rules/prefix-quota.ts";

const WARNING_REPEAT_MS = 60_000;

type AdmissionHost = Pick<Member, "clock" | "config" | "logger" | "outOfSpace" | "state">;

export class WriteAdmission {
  readonly #member: AdmissionHost;
  readonly #limits: Limits;
  readonly #warnings = new WeakMap<PrefixQuota, { readonly atMs: number; readonly writes: number }>();

  constructor(member: AdmissionHost, limits: Limits) {
    this.#limits = limits;
    this.#member = member;
  }

  refusal(field: RequestField, request: Uint8Array, identity: AuthInfo | undefined): EtcdError | undefined {
    const mayReachLimit = this.#limits.admission?.mayReachLimit(field, request.length) === true;
    return mayReachLimit ? this.#decide(field, request, identity) : undefined;
  }

  /**
   * Returns true if {@link refusal} will reject this write. The caller then need not raise the NOSPACE alarm for
   * exceeding the quota.
   */
  willRefuse(txn: TxnRequest): boolean {
    const { clock, outOfSpace } = this.#member;
    return !outOfSpace && this.#limits.admission?.willRefuse(txn, clock.now()) === true;
  }

  #decide(field: RequestField, request: Uint8Array, identity: AuthInfo | undefined): EtcdError | undefined {
    const { clock, state } = this.#member;
    const { auth, lessor } = state;
    const admission = this.#limits.admission!;
    const isPermitted = (txn: TxnRequest): boolean =>
      !auth.enabled ||
      refuseTxn(auth.access, identity ?? NO_AUTH_INFO, (lease) => lessor.lookup(lease)?.keys, txn) === undefined;
    const refusal = admission.refusal({ field, request, isPermitted }, clock.now());
    for (const quota of admission.prefixQuotas) if (quota.exceededWrites > 0) this.#warn(quota);
    return refusal;
  }

  #warn(quota: PrefixQuota): void {
    const { clock, config, logger } = this.#member;
    const last = this.#warnings.get(quota);
    const writes = quota.exceededWrites;
    if (last !== undefined && (last.writes === writes || clock.now() - last.atMs < WARNING_REPEAT_MS)) return;
    this.#warnings.set(quota, { atMs: clock.now(), writes });
    logger.warn("writes exceed a prefix quota", {
      prefix: quota.name,
      "live-size": humanBytes(quota.liveBytes),
      "quota-size": humanBytes(quota.limitBytes),
      mode: config.prefixQuotaMode,
      writes: writes - (last?.writes ?? 0),
    });
  }
}
