/** The memory of the running process, as the operating system sees it. The simulator has none. */
export interface ProcessMemory {
  /** The size at which the process is killed. */
  readonly limitBytes: number;
  /** The memory that the kernel cannot take back, which excludes the pages of files. Takes tens of microseconds. */
  heldBytes(): number;
  /** The size of V8's old generation at which the process aborts. */
  readonly heapLimitBytes: number;
  /** The size of the objects in V8's old generation, dead ones included. */
  heapBytes(): number;
  /** Returns garbage and freed memory to the system, as far as possible. Takes about 1 ms per MB of live heap. */
  reclaim(): void;
}
