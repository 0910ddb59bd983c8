import { expect, test } from "vitest";
import { progressLines } from "../../../../../src/cli/progress/lines.ts";
import { renderStatus } from "../../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../../src/cli/terminal/palette.ts";
import { describeStack } from "../../../../../src/core/report/messages/overview.ts";
import type { CheckStatus } from "../../../../../src/core/state/status/judgement.ts";
import type { Phase } from "../../../../../src/core/state/status/status-document.ts";
import { recordOfStatus } from "../../../../../src/core/waits/record.ts";
import { checkRollout } from "../../../../../src/core/waits/rollout.ts";
import { openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { NOW_MS, objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../../support/web/page-builder.ts";
import { pageLines, renderStackPage, withClass } from "../../../../support/web/page-text.ts";

const WEB = "Deployment.apps/shop/web";

function statusWith(check: Partial<CheckStatus>, phase: Phase = "Ready") {
  return stackStatus({
    objects: [objectStatus(WEB, { phase })],
    checks: [{ name: "errors", state: "passing", message: "0.2", ...check }],
  });
}

test.each<[Partial<CheckStatus>, Phase, string]>([
  [{}, "Ready", "in sync at 1a2b3c4 (1 object)"],
  [{ state: "unknown" }, "Ready", "in sync at 1a2b3c4 (1 object)"],
  [
    { state: "waiting", holds: true },
    "ApplyingChanges",
    "1a2b3c4 is rolling out, 0 of 1 object ready",
  ],
  [
    { state: "waiting", holds: true },
    "Ready",
    "1a2b3c4 has not rolled out because the metric check errors is waiting: 0.2",
  ],
  [
    { state: "failed", holds: true },
    "Stalled",
    "failed at 1a2b3c4 because the metric check errors has failed: 0.2",
  ],
])("with the check %j and an object that is %s, the state is: %s", (check, phase, state) => {
  expect(describeStack({ status: statusWith(check, phase) }).state).toBe(state);
});

test.each<[CheckStatus["state"], Phase, string]>([
  ["unknown", "ApplyingChanges", "the metric check errors of Deployment/shop/web is unknown: 0.2"],
  ["failed", "Stalled", "the metric check errors of Deployment/shop/web has failed: 0.2"],
])("the overview gives a check that is %s as the cause", (state, phase, cause) => {
  const status = statusWith({ object: WEB, state, holds: true }, phase);
  expect(describeStack({ status }).cause).toBe(cause);
});

test("status and the page also list a check that holds nothing", () => {
  const status = statusWith({});
  expect(renderStatus({ stacks: [status] }, { nowMs: NOW_MS, palette: PLAIN })).toContain(
    "  metric check: errors passes: 0.2\n",
  );
  expect(
    withClass(renderStackPage(pageOf(pageStack(status))), "entries").flatMap(pageLines),
  ).toEqual(["errors passes: 0.2"]);
});

test("status gives the result of a failed check once", () => {
  const stacks = [statusWith({ state: "failed", holds: true }, "Stalled")];
  expect(renderStatus({ stacks }, { nowMs: NOW_MS, palette: PLAIN }).match(/0\.2/g)).toHaveLength(
    1,
  );
});

test("progress prints a check's new state, but not each new value", () => {
  const times = { nowMs: NOW_MS, startedAtMs: NOW_MS };
  const failing = statusWith({ state: "failing" });
  expect(progressLines(statusWith({}), failing, times).map(({ text }) => text)).toEqual([
    "shop: metric check: errors is failing: 0.2",
  ]);
  expect(progressLines(failing, statusWith({ state: "failing", message: "0.3" }), times)).toEqual(
    [],
  );
});

test.each([
  [true, "it has not rolled out 1a2b3c4 yet because its metric check errors is unknown"],
  [false, "it has not rolled out 1a2b3c4 yet"],
])("a dependent stack that may see its dependency (%s) says: %s", (isVisible, have) => {
  const own = statusWith({ state: "unknown", holds: true }, "ApplyingChanges");
  const status = { ...own, rollout: "incomplete" } as const;
  const { config } = openFakeStack().reconciler.setup;
  const tenant = { ...config, name: "tenant", serviceAccount: { namespace: "a", name: "a" } };
  const view = { own: recordOfStatus(isVisible ? config : tenant, "here") };
  expect(checkRollout(recordOfStatus(config, "elsewhere", status), view)?.have).toBe(have);
});
