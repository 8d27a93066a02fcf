/**
 * Reserves the node ports of restored Services. The API server gives out the ports that its record has as free, and
 * compares that record with the Services only every three minutes.
 *
 *   range   "30000-32767"
 *   data    a big-endian number, in which bit N stands for the port 30000 + N
 */
import { textAt } from "../../kubernetes/document.ts";
import { editedValue } from "./edit-object.ts";
import { withValue } from "./revival.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";
import type { PlanItem } from "./wanted.ts";

export function portRecordKeyOf(service: StoredObject): string {
  return `${service.path!.root}ranges/servicenodeports`;
}

export function nodePortsOf({ allocations }: StoredObject): number[] {
  return allocations.flatMap((each) => /^node port (\d+)$/.exec(each)?.[1] ?? []).map(Number);
}

/** Returns the writes that reserve the ports of these Services, in the records that `objects` has. */
export function reservationsOf(
  services: readonly StoredObject[],
  objects: ReadonlyMap<string, StoredObject>,
): PlanItem[] {
  return [...Map.groupBy(services, portRecordKeyOf)].flatMap(([key, group]): PlanItem[] => {
    const record = objects.get(key);
    const document = record && documentOf(record);
    const [, first, last] = /^(\d+)-(\d+)$/.exec(textAt(document, "range")) ?? [];
    if (record === undefined || first === undefined) return [];
    const taken = BigInt(`0x0${Uint8Array.fromBase64(textAt(document, "data")).toHex()}`);
    const ports = group.flatMap(nodePortsOf).filter((port) => Number(first) <= port && port <= Number(last));
    const bits = ports.reduce((all, port) => all | (1n << BigInt(port - Number(first))), taken);
    if (bits === taken) return [];
    const hex = bits.toString(16);
    const data = Uint8Array.fromHex(hex.length % 2 === 0 ? hex : `0${hex}`).toBase64();
    const { entry } = record;
    const after = { ...entry, value: editedValue(entry, (old) => withValue(old, ["data"], data)) };
    const wanted = { object: record, goal: "exists" } as const;
    return [
      { action: "change", key: entry.key, wanted, note: "it reserves the Services' node ports", before: entry, after },
    ];
  });
}
