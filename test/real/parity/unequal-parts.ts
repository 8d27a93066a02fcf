/** Lists each place where two values differ, which is hard to see in two whole responses. */
import { isDeepStrictEqual } from "node:util";

export function unequalParts(real: unknown, ours: unknown, path: string = ""): string[] {
  if (isDeepStrictEqual(real, ours)) return [];
  if (typeof real !== "object" || typeof ours !== "object" || real === null || ours === null)
    return [`${path}: etcd ${shown(real)}, ours ${shown(ours)}`];
  const [a, b] = [real as Record<string, unknown>, ours as Record<string, unknown>];
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].flatMap((name) => unequalParts(a[name], b[name], path === "" ? name : `${path}.${name}`));
}

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? "nothing";
  return text.length <= 400 ? text : `${text.slice(0, 400)}... (${text.length})`;
}
