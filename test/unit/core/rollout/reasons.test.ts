import { expect, test } from "vitest";
import { reasonInfo } from "../../../../src/core/rollout/reasons.ts";

test.each(["FromALaterRelease", "constructor", ""])(
  "the unknown code %j is waited for, fails no preview and is not public",
  (code) => {
    const { message, ...classes } = reasonInfo(code);
    expect(classes).toEqual({ endsBy: "unknown", failsPreview: "never", becomesStalled: false });
    expect(message({ want: "", have: "2 of 3" })).toBe("its gate is closed: 2 of 3");
  },
);
