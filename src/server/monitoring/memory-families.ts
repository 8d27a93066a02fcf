/** The figures of a member's `MemoryGauge`. etcd has none of these families. */
import type { MetricFamilies } from "../../api/http/metric-families.ts";
import type { MemberHost } from "../member-host.ts";

export function memoryFamilies(families: MetricFamilies, member: Pick<MemberHost, "config" | "state">): void {
  families.gauge(
    "etcd_ts_memory_limit_bytes",
    "The memory of the container or machine, as read at the start.",
    () => member.config.memoryBytes,
  );
  families.gauge(
    "etcd_ts_memory_needed_bytes",
    "Estimated memory to hold the data with a full page cache, and to survive a deletion of all keys.",
    () => member.state.memory.neededBytes,
  );
  families.gauge(
    "etcd_ts_memory_data_bytes",
    "Estimated memory of the key index and the leases.",
    () => member.state.memory.dataBytes,
  );
  families.gauge(
    "etcd_ts_memory_response_limit_bytes",
    "The most memory for the response of one write, or for the watch events of one revision.",
    () => member.state.memory.responseBytesMax,
  );
}
