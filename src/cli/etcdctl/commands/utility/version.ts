/** `etcdctl version`. */
import { RELEASE_LINE } from "../../../../base/release.ts";
import { SERVER_VERSION_TEXT } from "../../../../etcd/state/version/server-version.ts";
import { writeOut } from "../../../print/output.ts";

/** Prints the etcdctl version, the API version and the etcd-ts release. */
export function runVersion(): void {
  const api = SERVER_VERSION_TEXT.split(".").slice(0, 2).join(".");
  writeOut(`etcdctl version: ${SERVER_VERSION_TEXT}\nAPI version: ${api}\n${RELEASE_LINE}`);
}
