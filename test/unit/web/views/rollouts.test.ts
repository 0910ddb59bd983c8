import { expect, test } from "vitest";
import { pullRequestNumberOf } from "../../../../src/core/report/messages/rollouts.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { canRollBack } from "../../../../src/web/views/actions.ts";
import { BAD, GOOD, ROLLBACK } from "../../../support/documents/incidents.ts";
import { NOW_MS, objectStatus } from "../../../support/documents/status-builder.ts";
import { incidentPage, ROLLOUTS, rolledBackPage } from "../../../support/web/incident-pages.ts";
import {
  linkTargets,
  pageLines,
  renderPage,
  renderStackPage,
  withClass,
} from "../../../support/web/page-text.ts";

const REPOSITORY = "https://github.com/team/shop";
// `ROLLOUTS` has 20 records, newest first. The newest is the rollback of the failed one.
const [ROLLED_BACK, FAILED, LAST_GOOD] = ROLLOUTS;

function timelineOf(records = ROLLOUTS) {
  return withClass(renderStackPage(incidentPage({}, records), "history"), "rollouts")[0];
}

test("the timeline gives each rollout's outcome, cause, author and versions", () => {
  const lines = pageLines(timelineOf(ROLLOUTS.slice(0, 3)));
  expect(lines.filter((line) => !/^(Deployment|1\.)/.test(line))).toEqual([
    "Rollouts",
    "Back to 1a2b3c4 Upgrade the shop to 1.4.0 (#411) Last good",
    "Rollback succeeded 10m ago took 42s undone changes",
    "badbadb Merge pull request #412 from team/shop-1.5.0 Rolled back Ran hooks",
    "Failed 1h10m ago by renovate[bot] took 42s changes pull request 412",
    "Held back: Deployment/shop/web, stack reports",
    "1a2b3c4 Upgrade the shop to 1.4.0 (#411) Overrode a window",
    "Succeeded 2h10m ago by renovate[bot] took 42s pull request 411",
  ]);
  expect(lines).toEqual(
    expect.arrayContaining([`${FAILED.cause}.`, "1.4.0 → 1.5.0", "1.5.0 → 1.4.0"]),
  );
});

test("an observed release says what Lockstep would have done, and cannot be rolled back", () => {
  const rollback = { at: "2026-12-30T21:29:05Z", to: GOOD };
  const failed = { ...FAILED, observed: { rollback, evidence: "the earlier version is ready" } };
  const text = pageLines(timelineOf([failed, LAST_GOOD])).join("\n");
  expect(text).toContain("Lockstep would have rolled back to 1a2b3c4");
  expect(text).toContain("Evidence: the earlier version is ready.");
  expect(incidentPage({}, [FAILED, LAST_GOOD]).stacks.some(canRollBack)).toBe(true);
  expect(incidentPage({}, [failed, LAST_GOOD]).stacks.some(canRollBack)).toBe(false);
});

test("a rollback links to the same comparison as the rollout that it undid", () => {
  const links = linkTargets(timelineOf([ROLLED_BACK, FAILED, LAST_GOOD]));
  const comparison = `${REPOSITORY}/compare/${GOOD}...${BAD}`;
  expect(links.filter((each) => !each.includes("#") && !each.includes("/commits/"))).toEqual([
    comparison,
    comparison,
    `${REPOSITORY}/pull/412`,
    `${REPOSITORY}/pull/411`,
  ]);
});

test("across a gap in the history, rollouts are not compared, and none is marked as rolled back", () => {
  const timeline = timelineOf([ROLLED_BACK, ROLLOUTS[10]]);
  expect(pageLines(timeline).join("\n")).not.toMatch(/changes|rolled back/);
});

test("during a rollback, an object's declared version is shown as the one that it is going back to", () => {
  const version = { declared: "1.4.0", running: ["1.5.0"] };
  const objects = [objectStatus("Deployment.apps/shop/db", { version })];
  const page = incidentPage({ objects, rollback: ROLLBACK });
  for (const view of [renderStackPage(page), renderPage(page, { kind: "search", query: "db" })]) {
    expect(pageLines(view).join("\n")).toContain("runs 1.5.0, going back to 1.4.0");
  }
});

test("older rollouts are collapsed, but never the last good one", () => {
  const failures = Array.from({ length: 7 }, (_, index) => ({ ...FAILED, number: 30 - index }));
  // The newest five are expanded, or more if the last good one is further back.
  expect(pageLines(timelineOf())).toContain("15 older");
  expect(pageLines(timelineOf([...failures, ...ROLLOUTS.slice(2, 5)]))).toContain("2 older");
});

test("a stack without rollouts says so", () => {
  expect(pageLines(timelineOf([]))).toEqual(["Rollouts", "No rollout is recorded yet."]);
});

test("stored text and addresses cannot add markup or scripts", () => {
  const text = '"><img src=x>\u202E';
  const versions = [{ id: text, before: text, after: text }];
  const record = { ...FAILED, commit: text, subject: text, author: text, cause: text, start: text };
  const revertPullRequest = { number: 1, url: "javascript:alert(1)" };
  const document = incidentPage({ revertPullRequest }, [
    { ...record, held: [text], versions },
    LAST_GOOD,
  ]);
  expect(renderHtml(renderStackPage(document, "history"), NOW_MS)).not.toMatch(
    /<img|\u202E|javascript:|compare/,
  );
});

test("the page explains a rollback, a window and a hot-fix, and links their pull requests", () => {
  const [incidents] = withClass(renderStackPage(rolledBackPage()), "incidents");
  const labels = pageLines(incidents).map((line) => line.split(" ")[0]);
  expect(labels).toEqual(["Rollback", "Window", "Hot-fix", "Revert", "Next"]);
  expect(linkTargets(incidents)).toEqual(["https://git.example/pulls/7", `${REPOSITORY}/pull/413`]);
});

test.each([
  ["Merge pull request 'Fix (#3)' (#12) from fix into main", 12],
  ["Fix the port (#12)", 12],
  ['Revert "Fix the port (#12)"', undefined],
  ["Fix #12", undefined],
])("the pull request of the subject %s is %s", (subject, number) => {
  expect(pullRequestNumberOf({ ...FAILED, subject })).toBe(number);
});
