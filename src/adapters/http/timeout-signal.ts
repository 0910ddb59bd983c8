/**
 * A signal that aborts with a `TimeoutError` after a delay, or when `parent` aborts.
 *
 * `AbortSignal.any` holds its sources weakly, so the garbage collector may remove an
 * `AbortSignal.timeout` among them, which then never fires. Here the timer holds the signal.
 */
export function timeoutSignal(delayMs: number, parent?: AbortSignal): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => {
    controller.abort(new DOMException("The operation timed out", "TimeoutError"));
  }, delayMs).unref();
  return parent === undefined ? controller.signal : AbortSignal.any([controller.signal, parent]);
}
