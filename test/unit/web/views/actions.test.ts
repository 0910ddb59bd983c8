import { expect, test } from "vitest";
import { ACTION_VERBS } from "../../../../src/core/config/access/verbs.ts";
import type { PageStack } from "../../../../src/core/report/page-document.ts";
import { inheritSuspension } from "../../../../src/core/report/status/suspension.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { findStage, renderRequest } from "../../../../src/web/views/request.ts";
import { ROLLBACK } from "../../../support/documents/incidents.ts";
import {
  blockerStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";
import { inspectPods, pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, renderStackPage } from "../../../support/web/page-text.ts";

const WAITING = {
  objects: [objectStatus("ConfigMap/shop/a", { phase: "Pending", action: "apply" })],
  suspended: { reason: "", since: "", until: "", manual: true },
  approval: { changes: 1, stack: "shop", content: "" },
} satisfies Partial<StackStatus>;
const FAILED_HOOK = objectStatus("Job.batch/shop/migrate", {
  phase: "Stalled",
  conditions: [{ type: "Hook", since: "", message: "pre phase" }],
  cause: { pod: "", reason: "Failed", message: "the hook failed" },
});

function render(status: Partial<StackStatus>, fields: Partial<PageStack>) {
  const stack = pageStack(stackStatus({ name: "shop", inSync: false, ...status }));
  const page = renderStackPage(pageOf({ ...stack, ...fields }));
  return { html: renderHtml(page, NOW_MS), text: pageLines(page).join("\n") };
}

test.each<[string, Partial<StackStatus>]>([
  ["sync", WAITING],
  ["retry", { objects: [FAILED_HOOK] }],
  ["rollback", { objects: [objectStatus("Deployment.apps/shop/web", { phase: "Stalled" })] }],
  ["confirm", { orphans: [{ id: "ConfigMap/shop/a", action: "hold", reason: "", confirm: "c0" }] }],
])("the next step %s is a button, or names the verb that it needs", (verb, status) => {
  const button = `class="button${["confirm", "retry"].includes(verb) ? "" : " primary"}" href="/stacks/shop/${verb}"`;
  expect(render(status, { verbs: ACTION_VERBS }).html).toContain(button);
  const viewer = render(status, { verbs: [] });
  expect(viewer.html).not.toContain(button);
  expect(viewer.text).toContain(`Ask someone who has the ${verb} permission on this stack.`);
  expect(viewer.text).not.toContain(`lockstep ${verb}`);
  expect(render(status, {}).text).not.toContain("Ask someone");
});

test("an inherited rollback is resumed on the stack that it comes from", () => {
  const rollback = { ...ROLLBACK, inheritedFrom: "prod" };
  expect(render({ rollback }, { verbs: ACTION_VERBS }).text).toContain(
    "resume permission on stack prod.",
  );
});

test("every stack fetches in one step, and only a manual one asks", () => {
  const automatic = render({}, { verbs: ["sync"] }).html;
  expect(automatic).toContain('method="post" action="/api/stacks/shop/fetch"');
  expect(automatic).not.toContain("/stacks/shop/sync");
  const manual = render(WAITING, { verbs: ["sync"], isManual: true });
  expect(manual.html).toContain('class="button primary" href="/stacks/shop/sync">Approve<');
  expect(manual.text).toContain("Waits for approval");
  expect(manual.text).not.toContain("In progress");
});

test("only a stack whose approval has deletions offers to prune", () => {
  const page = { verbs: ["sync"], isManual: true } as const;
  const link = 'href="/stacks/shop/sync?prune=true">Approve and prune<';
  const approval = { changes: 1, stack: "shop", content: "", prune: true } as const;
  expect(render({ ...WAITING, approval }, page).html).toContain(link);
  expect(render(WAITING, page).html).not.toContain(link);
});

test("a stack that was never applied offers no rollback and no hot-fix", () => {
  const objects = [objectStatus("ConfigMap/shop/a", { phase: "Pending", appliedRevision: "" })];
  expect(render({ objects }, { verbs: ACTION_VERBS }).html).not.toMatch(/shop\/(rollback|hotfix)/);
});

test("a hot-fix is ended from its note", () => {
  const hotfixes = [{ id: "ConfigMap/shop/a", reason: "", state: "active", until: "" }];
  const link = "/stacks/shop/hotfix?object=ConfigMap%2Fshop%2Fa&amp;end=true";
  expect(render({ hotfixes }, { verbs: ["hotfix"] }).html).toContain(link);
  expect(render({ hotfixes }, { verbs: [] }).html).not.toContain(link);
});

test("an inherited suspension has no Resume, and says who ends it", () => {
  const suspended = inheritSuspension({ reason: "", since: "", until: "" }, "prod");
  const page = render({ suspended }, { verbs: ACTION_VERBS });
  expect(page.html).not.toContain("/stacks/shop/resume");
  expect(page.text).toContain("resume permission on stack prod.");
});

const CRASHING = objectStatus("Deployment.apps/shop/api", {
  phase: "Stalled",
  cause: { pod: "api-1", reason: "CrashLoopBackOff", message: "exit code 42" },
});

test.each<[string, Partial<StackStatus>, string[]]>([
  ["a crash", {}, ["rollback"]],
  ["a crash with a commit to approve", { ...WAITING, objects: [CRASHING] }, ["sync"]],
  ["a crash and a failed hook", { objects: [CRASHING, FAILED_HOOK] }, []],
  ["a crash after a migration", { rollbackObstacle: "hooks ran" }, []],
  [
    "a crash that no commit caused",
    { faults: [{ id: CRASHING.id, blame: "other", evidence: "" }] },
    [],
  ],
  ["a suspension", { suspended: { reason: "", since: "", until: "" } }, []],
  ["a rollback", { rollback: ROLLBACK }, []],
])("the main button for %s is safe", (_, status, verbs) => {
  const { html } = render({ objects: [CRASHING], ...status }, { verbs: ACTION_VERBS });
  expect(html.match(/(?<=primary" href="\/stacks\/shop\/)\w+/g) ?? []).toEqual(verbs);
});

test("an approval after a rollback has no main button, because it may deploy the fault again", () => {
  const rollouts = JSON.stringify({ ...rolloutRecords(1)[0], trigger: "rollback" });
  const { html } = render(WAITING, { verbs: ACTION_VERBS, rollouts });
  expect(html).toContain('class="button" href="/stacks/shop/sync"');
  expect(html).not.toContain("primary");
});

test("a rolled-back stack asks for a fix, and its button says what it would deploy", () => {
  const { text } = render({ rollback: ROLLBACK }, { verbs: ACTION_VERBS });
  expect(text).toMatch(/Deploy badbadb again.*Requested 10m ago.*\nNext step Push a fix/s);
  expect(text).not.toContain("Resume");
  expect(render({ rollback: ROLLBACK }, { verbs: [] }).html).not.toContain("/resume");
});

test("a crash is told once, before the facts, with a link to the log", () => {
  const blockers = [blockerStatus(CRASHING.id, { reason: "Stalled", have: "exit code 42" })];
  const objects = [CRASHING, objectStatus("Deployment.apps/shop/web", { blockers })];
  const { html, text } = render({ objects }, { logNamespaces: ["shop"] });
  expect(text.match(/exit code 42/g)).toHaveLength(1);
  expect(html).toMatch(/exit code 42.{0,80}\/shop\/log\?id=.*class="facts"/);
});

test.each<[string, Partial<PageStack>]>([
  ["without a login", {}],
  ["with the right only in another namespace", { verbs: [], logNamespaces: ["cart"] }],
])("%s, a crash has the command for its log once, and no link", (_, fields) => {
  const objects = [{ ...CRASHING, cause: { ...CRASHING.cause, container: "api" } }];
  const [pod] = inspectPods("api", "failing").groups[0].pods;
  const pods = [{ ...pod, containers: [{ state: "Running", image: "api", restarts: 1 }] }];
  const groups = [{ owners: [], pods }];
  const { html, text } = render({ objects }, { ...fields, inspect: () => ({ groups }) });
  expect(text.match(/kubectl logs -n shop api-1 -c api --previous/g)).toHaveLength(1);
  expect(html).not.toContain("/log?");
});

test("an object depends on the stacks of dependsOn", () => {
  const { text } = render({ objects: [CRASHING] }, { dependsOn: ["cart"] });
  expect(text).toContain("Depends on\nStack/cart gate rolled-out · from dependsOn");
});

function history(count: number): string {
  return rolloutRecords(count)
    .map((each) => JSON.stringify(each))
    .join("\n");
}

test("a held commit can be rolled back only if two rollouts came before it", () => {
  expect(render({}, { verbs: ["rollback"], rollouts: history(1) }).text).not.toContain("Roll back");
  expect(render({}, { verbs: ["rollback"], rollouts: history(2) }).text).toContain("Roll back");
});

test("an approved rollout offers no second approval", () => {
  const { text } = render({ objects: WAITING.objects }, { verbs: ["sync"], isManual: true });
  expect(text).not.toContain("Approve");
});

test.each([
  ["its own rollout", 1, 1, "done"],
  ["a later commit that is held", 1, 2, "over"],
  ["a later rollout", 2, 2, "over"],
])("the stage of a request after %s", (_, rolloutCount, commitCount, stage) => {
  const at = rolloutRecords(1)[0]?.start ?? "";
  const revision = rolloutRecords(commitCount)[0]?.commit ?? "";
  const actions = [{ verb: "resume", user: "ada", reason: "", at }];
  const stack = pageStack(stackStatus({ actions, revision, inSync: true }));
  const request = { verb: "resume", atMs: Date.parse(at) };
  expect(findStage({ ...stack, rollouts: history(rolloutCount) }, request)).toBe(stage);
});

test("the objects of a held prune share one explanation", () => {
  const orphans = ["a", "b"].map(
    (name) => ({ id: `ConfigMap/shop/${name}`, action: "hold", reason: "too many" }) as const,
  );
  expect(render({ orphans }, {}).text).toMatch(/2 objects: .*too many\.\s+\S+\/a, \S+\/b/);
});

test("a long error keeps the remedy at its end", () => {
  const refusals = [{ id: "", code: "invalid", message: `${"word ".repeat(70)}keep the object` }];
  expect(render({ refusals }, {}).text).toContain("keep the object");
});

test("a held prune has one next step, with both ways out", () => {
  const orphans = [{ id: "ConfigMap/shop/a", action: "hold", reason: "", confirm: "c0" }] as const;
  expect(render({ orphans }, { verbs: ACTION_VERBS }).text.match(/^Next step.*/gm)).toEqual([
    expect.stringMatching(/revert the commit.*confirm the prune.*Confirm$/),
  ]);
});

test("a failed image pull keeps the cause at its end, in its Event too", () => {
  const message = `${'failed to pull "registry.example/api:1.2.0": '.repeat(10)}no such host`;
  const cause = { pod: "api-1", reason: "ImagePullBackOff", message };
  const objects = [{ ...CRASHING, cause, warning: { at: "", reason: "Failed", message } }];
  expect(render({ objects }, {}).text.match(/no such host/g)).toHaveLength(2);
});

test("the Event that explains a failure stands once, above the next step, and an unstarted pod has no log", () => {
  const cause = {
    pod: "api-1",
    reason: "ProgressDeadlineExceeded",
    message: "container app waits (ContainerCreating)",
  };
  const warning = { at: "", reason: "FailedMount", message: "secret tls not found" };
  const { text } = render({ objects: [{ ...CRASHING, cause, warning }] }, {});
  expect(text.match(/tls not found|Next step|\bLog\b/g)).toEqual(["tls not found", "Next step"]);
});

test("no approval is offered while the newest commit is invalid", () => {
  const status = { ...WAITING, tip: "c1", problems: [{ where: "a.yaml", what: "not valid YAML" }] };
  expect(render(status, { verbs: ["sync"], isManual: true }).html).not.toContain("shop/sync");
  expect(render(status, {}).text).not.toContain("lockstep sync");
});

test("an empty manual stack promises no automatic sync", () => {
  const { text } = render({ objects: [], revision: "c1", tip: "c1" }, { isManual: true });
  expect(text).toContain("it after an approval");
});

test.each([
  [{}, "The hook still fails"],
  [{ suspended: WAITING.suspended }, "after the next approval"],
])("a retry that leaves a hook failed says so (%#)", (status, text) => {
  const actions = [{ verb: "retry", user: "ada", reason: "", at: new Date(NOW_MS).toISOString() }];
  const stack = pageStack(stackStatus({ ...status, actions, objects: [FAILED_HOOK] }));
  expect(JSON.stringify([renderRequest(stack, { verb: "retry", atMs: NOW_MS })])).toContain(text);
});
