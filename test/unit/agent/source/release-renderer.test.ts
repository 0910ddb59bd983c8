import { expect, test } from "vitest";
import { ReleaseRenderer } from "../../../../src/agent/source/release-renderer.ts";

// A live edit is a user's change of a value that the chart preserves with `lookup`. Columns: the
// kind of error, when to retry it, and the number of renders.
test.each([
  ["transient", 5_000, 2],
  ["permanent", undefined, 1],
])(
  "a live edit is rendered again only after a transient error: %s",
  async (_, retryAtMs, expected) => {
    let renderCount = 0;
    const renderer = new ReleaseRenderer(
      {},
      {
        inputs: {},
        async checkOut() {
          renderCount += 1;
          return { ok: false, problems: [], retryAtMs };
        },
      },
    );
    const release = { revision: 1, lookups: { responses: [], with: () => ({ id: "edited" }) } };
    const snapshot = { desired: { revision: "a" } };
    for (let pass = 0; pass < 2; pass += 1) {
      const lookups = renderer.findLiveEdits(release, snapshot);
      if (lookups !== undefined) await renderer.renderEdits({ ...release, lookups }, "a", {});
    }
    expect(renderCount).toBe(expected);
  },
);
