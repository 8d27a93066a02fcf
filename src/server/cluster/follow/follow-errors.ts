/** The failures after which a standby does something other than connect again. */

/** The source does not continue the copy. The standby stops. */
export class SourceConflict extends Error {
  override readonly name = "SourceConflict";
}

/** The source is reachable, but refuses the credentials or cannot be followed. Without a copy, the member exits. */
export class SourceRefusal extends Error {
  override readonly name = "SourceRefusal";
}

/** No log entry can repeat what the source has done. The standby takes a new snapshot. */
export class SnapshotNeeded extends Error {
  override readonly name = "SnapshotNeeded";
}

/** An open connection may lead to another history now. Only the comparison of a new session can tell. */
export class SourceChanged extends Error {
  override readonly name = "SourceChanged";
}

/** No member of the source responds in time, or none has a quorum. */
export class SourceUnreachable extends Error {
  override readonly name = "SourceUnreachable";
  /** The message without its advice on how to reach them. */
  readonly brief: string;
  /** The URLs at which nobody responds, or a member without a leader. */
  readonly silentUrls: readonly string[];
  /** The URLs at which a server completes the HTTP/2 handshake, and then lets a call time out. */
  readonly slowUrls: readonly string[];

  constructor(
    texts: { readonly message: string; readonly brief: string },
    { silentUrls, slowUrls }: Pick<SourceUnreachable, "silentUrls" | "slowUrls">,
  ) {
    super(texts.message);
    this.brief = texts.brief;
    this.silentUrls = silentUrls;
    this.slowUrls = slowUrls;
  }
}
