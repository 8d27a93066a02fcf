/** The failures after which a follower does something other than connect again. */

/** The source does not continue the copy. The follower stops. */
export class SourceConflict extends Error {
  override readonly name = "SourceConflict";
}

/** The source is reachable, but refuses the credentials or cannot be followed. Without a copy, the member exits. */
export class SourceRefusal extends Error {
  override readonly name = "SourceRefusal";
}

/** No log entry can repeat what the source has done. The follower takes a new snapshot. */
export class SnapshotNeeded extends Error {
  override readonly name = "SnapshotNeeded";
}

/** No member of the source responds, or none has a quorum. */
export class SourceUnreachable extends Error {
  override readonly name = "SourceUnreachable";
  /** The message without its advice on how to reach them. */
  readonly brief: string;

  constructor(texts: { readonly message: string; readonly brief: string }) {
    super(texts.message);
    this.brief = texts.brief;
  }
}
