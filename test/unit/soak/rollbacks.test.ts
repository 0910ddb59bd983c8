import { expect, test } from "vitest";
import { checkRollbacks } from "../../soak/judge/checks/rollbacks.ts";
import {
  applied,
  deployment,
  done,
  messagesOf,
  RecordingBuilder,
} from "../../support/soak/recording-builder.ts";

/** The agent sets `db` to the version of the commit `c<index>`. */
type Step = readonly [at: number, index: number];

/** Three commits raise `db`, at 0, 10 and 100. The agent has applied two of them when a pod may crash, at 20. */
function judge(steps: readonly Step[], hasCrashed: boolean): readonly string[] {
  const recording = new RecordingBuilder();
  for (const [index, at] of [0, 10, 100].entries()) {
    recording.commit(at, [deployment("db", `1.${index}.0`)]);
  }
  if (hasCrashed) {
    const crash = { cause: "late-crash", namespace: "shop", release: "c1", atMs: 20_000 } as const;
    recording.entries.push({ type: "rollback", ...crash });
  }
  for (const [at, index] of [[1, 0] as const, [11, 1] as const, ...steps]) {
    recording.write(at, done(applied(deployment("db", `1.${index}.0`), `c${index}`)));
  }
  return messagesOf(checkRollbacks(recording.end()));
}

const BACK: Step = [30, 0];
const FIX: Step = [101, 2];

test.each<[string, readonly Step[], string | undefined]>([
  ["goes back until the fix", [BACK, FIX], undefined],
  ["never goes back", [FIX], "differs from Git at the end of a rollback (late-crash)"],
  ["returns for a moment", [BACK, [40, 1], [50, 0], FIX], "raised to 1.1.0 during a rollback"],
  ["goes back after the fix", [BACK, FIX, [110, 0]], "went back to 1.0.0 without a cause"],
])("after a late crash, a child that %s", (_, steps, message) => {
  expect(judge(steps, true)).toEqual(message ? [`shop/deployments/db: ${message}`] : []);
});

test("a rollback without a request or a crash is a violation", () => {
  expect(judge([BACK], false)).toEqual(["shop/deployments/db: went back to 1.0.0 without a cause"]);
});
