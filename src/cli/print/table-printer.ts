/** `-w table`: prints member and endpoint lists as tables. Other results are not supported. */
import type * as rpc from "../../base/proto/generated/rpc.ts";
import { MessagePrinter } from "./message-printer.ts";
import type { Write } from "./output.ts";
import type { EndpointHashKV, EndpointHealth, EndpointStatus } from "./results.ts";
import { renderTable } from "./table.ts";
import {
  endpointHashKVTable,
  endpointHealthTable,
  endpointStatusTable,
  memberListTable,
  type Table,
} from "./tables.ts";

export class TablePrinter extends MessagePrinter {
  override readonly format = "table" as const;

  override to(write: Write): TablePrinter {
    return new TablePrinter(write);
  }

  protected override message(): void {
    this.refuse();
  }
  override watch(): void {
    this.refuse();
  }
  override memberList(reply: rpc.MemberListResponse): void {
    this.#print(memberListTable(reply));
  }
  override endpointHealth(list: readonly EndpointHealth[]): void {
    this.#print(endpointHealthTable(list));
  }
  override endpointStatus(list: readonly EndpointStatus[]): void {
    this.#print(endpointStatusTable(list));
  }
  override endpointHashKV(list: readonly EndpointHashKV[]): void {
    this.#print(endpointHashKVTable(list));
  }

  #print(table: Table): void {
    this.write(renderTable(table.headers, table.rows));
  }
}
