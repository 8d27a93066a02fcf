/**
 * Sets the callbacks of a short-lived object. Use this instead of `call.onCancel = () => ...`. V8 treats a function
 * literal assigned to a property as a method, and allocates it in the old generation. It then keeps the call and all
 * its buffers alive until the next full collection.
 */
export function setCallbacks<Target extends object>(
  target: Target,
  callbacks: NoInfer<Partial<Pick<Target, Extract<keyof Target, `on${string}`>>>>,
): void {
  Object.assign(target, callbacks);
}
