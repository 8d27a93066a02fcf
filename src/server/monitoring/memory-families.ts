/** The figures of a member's `MemoryGauge`. etcd has none of these families. */
import type { MetricFamilies } from "../../api/http/metric-families.ts";
import type { MemberHost } from "../member/member-host.ts";

export function memoryFamilies(
  families: MetricFamilies,
  member: Pick<MemberHost, "clientMemory" | "config" | "state">,
): void {
  families.gauge(
    "etcd_ts_memory_limit_bytes",
    "The memory of the container or machine, as read at the start.",
    () => member.config.memoryBytes,
  );
  families.gauge(
    "etcd_ts_memory_needed_bytes",
    "Estimated memory for the data, a full page cache, connections and watches, and a deletion of all keys.",
    () => member.state.memory.neededBytes,
  );
  families.gauge(
    "etcd_ts_memory_data_bytes",
    "Estimated memory of the key index and the leases.",
    () => member.state.memory.dataBytes,
  );
  families.gauge(
    "etcd_ts_memory_clients_bytes",
    "Estimated memory of client connections, open streams and watches.",
    () => member.clientMemory.lastingBytes,
  );
  families.gauge(
    "etcd_ts_memory_clients_limit_bytes",
    "What the data leaves for those. Near it, new ones must wait.",
    () => member.clientMemory.lastingBytesMax,
  );
  families.gauge(
    "etcd_ts_memory_response_limit_bytes",
    "The most memory for the response of one write, or for the watch events of one revision.",
    () => member.state.memory.responseBytesMax,
  );
}
