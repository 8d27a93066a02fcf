/** The audit log (--audit-log-path): a JSON line for each write, administrative call and denied call. */
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { AuditLog } from "./audit-log.ts";

/** Rejects if the file cannot be opened. */
export async function auditFeature({ config }: Member, { machine }: { readonly machine: Platform }): Promise<Feature> {
  const log = config.auditLogPath === "" ? undefined : new AuditLog(config, machine);
  await log?.open().catch(async (error: unknown) => {
    await log.close();
    throw error;
  });
  return {
    ...jobGroup(),
    ...(log && { methods: (methods) => log.observe(methods), close: () => log.close() }),
    metrics(families) {
      families.counter(
        "etcd_ts_audit_lines_total",
        "Audit log lines produced, including dropped ones.",
        () => log?.lines ?? [],
      );
      families.counter(
        "etcd_ts_audit_dropped_lines_total",
        "Audit log lines lost because the disk was too slow or failed.",
        () => log?.dropped ?? [],
      );
    },
  };
}
