/** Requests to the JSON gateway of a server in this process. */
import type { Etcd } from "../../src/start/index.ts";
import { type Answer, http1 } from "./http-client.ts";

/** Encodes text in base64, as the gateway represents bytes. */
export const text64 = (text: string): string => Buffer.from(text).toString("base64");

export function post(
  etcd: Pick<Etcd, "clientUrl">,
  path: string,
  body: unknown,
  headers: Record<string, string> = {},
): Promise<Answer> {
  return http1(etcd.clientUrl + path, { body: JSON.stringify(body), headers });
}

/** The fields of the response, and its `status`. */
export async function json(
  etcd: Pick<Etcd, "clientUrl">,
  path: string,
  body: unknown,
  headers: Record<string, string> = {},
): Promise<any> {
  const answer = await post(etcd, path, body, headers);
  return { status: answer.status, ...(JSON.parse(answer.body) as object) };
}
