/**
 * Tells from file identities (`INODE@CREATION_TIME`) whether files are the ones that a member left, or copies of them.
 * A match proves nothing: a disk clone keeps both values.
 */
import type { RecordValues } from "./markers.ts";

/**
 * Compares two space-separated lists of identities, as far as both reach. Creation times decide where the file system
 * has them, because some file systems renumber their inodes at each mount. The same inode with and without a creation
 * time is one file under two kernels.
 */
export function copySign(files: {
  readonly recorded: string;
  readonly present: string;
}): RecordValues["copy"] | undefined {
  const [recorded, present] = [files.recorded, files.present].map((list) =>
    list.split(" ").map((each) => each.split("@")),
  );
  const signs = recorded!.slice(0, present!.length).map(([inode, time = "0"], at) => {
    const [presentInode, presentTime = "0"] = present![at]!;
    if (time !== "0" && presentTime !== "0") return time === presentTime ? undefined : "created";
    if (inode === presentInode) return undefined;
    return time === presentTime ? "renumbered" : "created";
  });
  return signs.includes("created") ? "created" : signs.find((sign) => sign !== undefined);
}
