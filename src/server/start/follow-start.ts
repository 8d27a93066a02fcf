/** A standby's part in a start that the table has allowed. */
import type { Markers } from "../../core/start/facts.ts";
import { type FollowRecord, NO_SOURCE } from "../../core/start/markers.ts";
import { passFileError } from "../../io/discard.ts";
import { makeDurableDirectory } from "../../storage/data-dir.ts";
import { markerPath, removeMarker, writeMarker } from "../../storage/marker-file.ts";
import type { Round } from "./inquiry.ts";

/** Resolves to the record if the member is to follow. It is durable before the WAL, so no copy is ever without one. */
export async function prepareFollowing(
  { environment, survey }: Round,
  isFirstStart: boolean,
): Promise<FollowRecord | undefined> {
  const { config, fileSystem, dirs, logger } = environment;
  const marker: Markers["follow"] = survey.markers.follow;
  if (config.follow.length === 0) {
    // Damage to it would stop a later start.
    if (marker.state !== "absent") await removeMarker(environment, "follow").catch(passFileError);
    return undefined;
  }
  if (isFirstStart) {
    await makeDurableDirectory(fileSystem, dirs.root, true);
    await makeDurableDirectory(fileSystem, dirs.member);
    // With default flags it would have the cluster ID of its source, or of the copy that it has given up.
    const record = { ...NO_SOURCE, token: `follower-${environment.random.integer(2 ** 32)}` };
    await writeMarker(environment, "follow", record);
    return record;
  }
  if (marker.value?.phase !== "promoted")
    return (
      marker.value ?? { ...NO_SOURCE, phase: "stopped", reason: `${markerPath(environment, "follow")} is damaged` }
    );
  logger.warn("ignoring --follow", { reason: "this member was promoted; remove the flag" });
  return undefined;
}
