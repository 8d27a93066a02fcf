/**
 * Sets the callbacks of something short-lived. Not `call.onCancel = () => ...`: V8 takes a function that is assigned to
 * a property for a method, and makes it in its old generation. From there it keeps the call, with all its buffers,
 * until the whole heap is collected.
 */
export function setCallbacks<Target extends object>(
  target: Target,
  callbacks: NoInfer<Partial<Pick<Target, Extract<keyof Target, `on${string}`>>>>,
): void {
  Object.assign(target, callbacks);
}
