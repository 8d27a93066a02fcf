/** The part of a tool's output that is compared with etcd's: without our own help sections, completions and hints. */
export function etcdPart(output: string): string {
  return output
    .replace(/\n\netcd-ts (?:commands|flags):(?:\n .*)+/g, "")
    .replace(/^.*\t.* \(etcd-ts\)\n/gm, "")
    .replace(/^(?:Hint:|Warning: the quorum) .*\r?\n/gm, "");
}
