import type { LiveView } from "../../../src/agent/manager/live-view.ts";
import type { PageDocument } from "../../../src/core/report/page-document.ts";

/** A fake of the status page's data source. The test sets its document. */
export interface FakeView {
  readonly view: LiveView;
  readonly setDocument: (next: PageDocument) => void;
  /** The number of subscribers. */
  readonly subscriberCount: () => number;
}

export function fakeView(initialDocument: PageDocument): FakeView {
  const listeners = new Set<() => void>();
  let document = initialDocument;
  return {
    view: {
      read: () => document,
      watch(onChange) {
        listeners.add(onChange);
        return () => {
          listeners.delete(onChange);
        };
      },
    },
    setDocument(next) {
      document = next;
      for (const listener of listeners) listener();
    },
    subscriberCount: () => listeners.size,
  };
}
