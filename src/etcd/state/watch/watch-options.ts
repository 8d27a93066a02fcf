/** The four options of a watch that decide which events it gets, and in what form. */

const Flag = { NoPut: 1, NoDelete: 2, PrevKv: 4, Fragment: 8 } as const;
/** The number of combinations of the options, and so the lowest bit that is free for a subclass. */
export const OPTION_COMBINATIONS = 16;

export class WatchOptions {
  /** All booleans share one field, because a member may have millions of watchers and each field takes 8 bytes. */
  protected flags: number;

  constructor(flags: number) {
    this.flags = flags;
  }

  get noPut(): boolean {
    return (this.flags & Flag.NoPut) !== 0;
  }
  get noDelete(): boolean {
    return (this.flags & Flag.NoDelete) !== 0;
  }
  get prevKv(): boolean {
    return (this.flags & Flag.PrevKv) !== 0;
  }
  get fragment(): boolean {
    return (this.flags & Flag.Fragment) !== 0;
  }
}

export function optionBits({ noPut, noDelete, prevKv, fragment }: Pick<WatchOptions, keyof WatchOptions>): number {
  const filters = (noPut ? Flag.NoPut : 0) | (noDelete ? Flag.NoDelete : 0);
  return filters | (prevKv ? Flag.PrevKv : 0) | (fragment ? Flag.Fragment : 0);
}
