import { describe, expect, test } from "vitest";
import { Memos } from "../../../../src/core/model/base/memoize.ts";
import type { PageDocument } from "../../../../src/core/report/page-document.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { renderRoute } from "../../../../src/web/views/page.ts";
import { HOME } from "../../../../src/web/views/route.ts";
import {
  ago,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { emptyPage, newStacksPage } from "../../../support/web/empty-pages.ts";
import { largePage } from "../../../support/web/large-page.ts";
import { pageEdge, pageOf, pageStack, passRecord } from "../../../support/web/page-builder.ts";
import { driftPage, fightPage, heldPage } from "../../../support/web/page-documents.ts";
import {
  linkTargets,
  pageLines,
  renderPage,
  renderStackPage,
  withClass,
} from "../../../support/web/page-text.ts";
import { stalledPage } from "../../../support/web/stalled-page.ts";

/** Renders the page, and returns the text of the elements with this CSS class. */
function textOfClass(document: PageDocument, className: string, tab?: string): readonly string[] {
  return withClass(renderStackPage(document, tab), className).flatMap(pageLines);
}

function shopPage(overrides: Partial<StackStatus>): PageDocument {
  return pageOf(
    pageStack(stackStatus({ objects: [objectStatus("ConfigMap/shop/a")], ...overrides })),
  );
}

test.each([
  ["no stacks", emptyPage(), "No stacks"],
  ["one stack", heldPage(), "elastic: 1a2b3c4 is rolling out, 3 of 8 objects ready, 4 held"],
  ["several stacks", newStacksPage(), "1 of 3 stacks in sync, 1 in need of a person"],
])("the page title and the screen reader text summarize %s", (_, document, text) => {
  expect(renderRoute(document, HOME, new Memos()).title).toBe(`${text} – Lockstep`);
  expect(pageLines(renderPage(document))[0]).toBe(text);
});

describe("the header of a stack", () => {
  test("gives the subject of a commit that has no rollout yet", () => {
    const { revision } = stackStatus();
    const change = { commit: revision, through: revision, subject: "Raise the limit", author: "" };
    expect(textOfClass(shopPage({ change }), "head").join(" ")).toContain(
      "1a2b3c4 Raise the limit",
    );
  });

  test("says once how to retry a failed hook", () => {
    const message = "the hook failed. To retry, run lockstep retry shop";
    const hook = objectStatus("Job.batch/shop/migrate", {
      phase: "Stalled",
      cause: { pod: "", reason: "Failed", message },
      conditions: [{ type: "Hook", since: "", message: "" }],
    });
    const head = textOfClass(shopPage({ objects: [hook] }), "head").join(" ");
    expect(head.match(/lockstep retry shop/g)).toHaveLength(1);
  });

  test("shows a badge with the sentence below it, the commit and the source", () => {
    expect(textOfClass(shopPage({}), "head")).toEqual([
      "All stacks",
      "shop",
      "In sync",
      "In sync at 1a2b3c4 (1 object).",
      "Commit",
      "1a2b3c4",
      "Source",
      "https://git.example/team/stack, branch main",
    ]);
  });

  test("shows the observe mode, and a newer commit that is not active", () => {
    const status = stackStatus({
      tip: "ffffffffffff",
      objects: [objectStatus("ConfigMap/shop/a")],
    });
    const document = pageOf(
      pageStack(status, {
        mode: "observe",
        source: { url: "../repo", branch: "main", path: "deploy" },
      }),
    );
    const text = textOfClass(document, "head").join(" ");
    expect(text).toContain("Latest fffffff (not active)");
    expect(text).toContain("Mode observe (nothing is written)");
    expect(text).toContain("../repo, branch main, deploy");
  });
});

describe("tabs", () => {
  test("are links, and count what needs attention", () => {
    const [tabs] = withClass(renderStackPage(driftPage()), "tabs");
    expect(linkTargets(tabs)).toContain("/stacks/elastic?tab=drift");
    expect(pageLines(tabs).join()).toMatch(/^Overview.*HistoryDrift 1Diagnostics 1$/);
  });

  test.each([
    ["overview", "ConfigMap/elastic/old-settings: no longer in Git, but kept: pruning is off"],
    ["history", "because Secret/elastic/users changed"],
    ["drift", "k9s changed data.mode"],
    ["diagnostics", "the autoscaler of this Deployment owns replicas"],
    ["diagnostics", "Last checked 4s ago Writes since startup"],
    ["diagnostics", "Passes"],
  ])("only the tab %s shows: %s", (tab, text) => {
    const tabs = ["overview", "history", "drift", "diagnostics"].filter((each) =>
      pageLines(renderStackPage(driftPage(), each)).join(" ").includes(text),
    );
    expect(tabs).toEqual([tab]);
  });

  test("an unknown one is the first", () => {
    expect(renderStackPage(driftPage(), "gone")).toEqual(renderStackPage(driftPage()));
  });

  test("an object's name on another tab leads to its card", () => {
    const cards = withClass(renderStackPage(driftPage()), "card");
    const [link] = withClass(renderStackPage(driftPage(), "drift"), "entries").flatMap(linkTargets);
    expect(cards.map(({ attributes }) => `/stacks/elastic#${attributes["id"]}`)).toContain(link);
  });
});

test("a stack without objects says why it has none", () => {
  expect(newStacksPage().stacks.flatMap((each) => textOfClass(pageOf(each), "empty"))).toEqual([
    "Loading",
    "Lockstep is fetching branch main of https://git.example/team/stack and listing the objects in the cluster. They appear here when both are done.",
    "No objects",
    "Commit 1a2b3c4 has no manifests. Add a YAML file, commit it and push it to branch main; Lockstep applies it automatically.",
    "No active commit yet",
    "The latest commit is not applied because of the errors above.",
  ]);
});

test("API errors, invalid manifests and cycles are listed as errors to fix", () => {
  expect(textOfClass(stalledPage(), "faults")).toEqual([
    "3 errors to fix",
    'Error Deployment.apps/elastic/web: deployments.apps "web" is forbidden: User "system:serviceaccount:lockstep-system:lockstep" cannot patch resource "deployments" in API group "apps" (forbidden). Grant the account this permission.',
    "Invalid elastic/beat.yaml:9:3: unknown key replica; did you mean replicas?",
    "Cycle Agent/elastic/fleet waits for Beat/elastic/logs waits for Agent/elastic/fleet",
  ]);
});

test("a child whose parent rejects a commit is held, and has no error to fix", () => {
  const message = "its parent, stack (hidden), rejects commit 9f8e7d6";
  const document = shopPage({
    inSync: false,
    refusals: [{ id: "", code: "held-by-parent", message }],
  });
  expect(textOfClass(document, "badge")).toEqual(["Waits for parent"]);
  expect(textOfClass(document, "faults")).toEqual([]);
  expect(textOfClass(document, "incidents").join()).toMatch(
    /^Cause Its parent.*\. It continues when /,
  );
});

test("every tab has the cause of a wait in its header", () => {
  expect(textOfClass(heldPage(), "cause", "history")).toEqual([
    "Elasticsearch/elastic/main is rolling out.",
  ]);
});

describe("objects", () => {
  test("that need attention come first, in the order of the rollout, and then workloads", () => {
    const version = { declared: "1", running: ["1"] };
    const objects = [
      objectStatus("ConfigMap/shop/settings"),
      objectStatus("Deployment.apps/shop/ready", { tier: 1, version }),
      objectStatus("Deployment.apps/shop/later", { tier: 3, phase: "DelayingChanges" }),
      objectStatus("Deployment.apps/shop/held", { tier: 2, phase: "DelayingChanges" }),
      objectStatus("Deployment.apps/shop/stalled", { tier: 4, phase: "Stalled" }),
    ];
    expect(textOfClass(shopPage({ objects }), "card-name").join(" ")).toBe(
      "stalled held later ready settings",
    );
  });

  test.each([
    [
      "a small stack shows its ready objects",
      heldPage(),
      true,
      ["Stalled 0", "Held 4", "In progress 1", "Ready 3"],
    ],
    [
      "a large stack hides its ready objects by default",
      largePage(),
      false,
      ["Stalled 1", "Held 10", "In progress 11", "Ready 478"],
    ],
  ])("%s", (...[, document, areReadyShown, counts]) => {
    const page = renderStackPage(document);
    expect(withClass(page, "switch").map((each) => pageLines(each).join(" "))).toEqual(counts);
    expect(withClass(page, "show-ready").map(({ attributes }) => "checked" in attributes)).toEqual([
      areReadyShown,
    ]);
    expect(withClass(page, "show-held").map(({ attributes }) => "checked" in attributes)).toEqual([
      true,
    ]);
  });

  test("a filter switch's tooltip lists its phases", () => {
    const titles = withClass(renderStackPage(heldPage()), "switch").map(
      ({ attributes }) => attributes["title"],
    );
    expect(titles).toEqual([
      "Stalled",
      "Held",
      "Pending, Rolling out, Pruning",
      "Ready, Done, Skipped",
    ]);
  });

  test("at most 2,000 objects get cards, and those that are not ready are chosen first", () => {
    const objects = Array.from({ length: 2500 }, (_, index) =>
      objectStatus(`ConfigMap/shop/c${index}`, {
        phase: index < 2400 ? "Ready" : "ApplyingChanges",
      }),
    );
    const page = renderStackPage(shopPage({ objects }));
    // The page labels the group `moving` as "In progress".
    expect(
      withClass(page, "card").filter((each) => each.attributes["data-group"] === "moving"),
    ).toHaveLength(100);
    expect(withClass(page, "card")).toHaveLength(2000);
    expect(pageLines(page)).toContain("500 objects not shown; see status.json");
  });
});

test("drift shows the manager, the change, the time, the attribution and the outcome", () => {
  expect(textOfClass(driftPage(), "entries", "drift")).toEqual([
    "Deployment/elastic/web: kubectl-edit changed spec.replicas from 3 to 5",
    "Not reverted yet 42s ago Update according to managedFields",
    'ConfigMap/elastic/settings: k9s changed data.mode from "calm" to "loud"',
    "Reverted 13m ago Update according to managedFields",
    'Kibana/elastic/kb: kubectl-client-side-apply added spec.podTemplate.spec.tolerations: [{"key":"spot","operator":"Exists"}]',
    "Reverted 2h1m ago Update according to managedFields",
    "Secret/elastic/users: an unknown field manager deleted it",
    "Reverted field manager unknown",
    'Deployment/elastic/web: argocd changed spec.strategy.type from "Recreate" to "RollingUpdate"',
    "Ignored by a rule 1d ago Update according to managedFields",
  ]);
});

test.each([
  ["open", "drift"],
  ["observed", "drift"],
  ["reverted", "good"],
  ["ignored", "quiet"],
  ["skipped", "drift"],
  ["failed", "bad"],
  ["contested", "bad"],
])("drift with the action %j is coloured as %j", (action, tone) => {
  const page = renderStackPage(
    shopPage({ drift: [driftStatus("ConfigMap/shop/a", { action })] }),
    "drift",
  );
  const [list] = withClass(page, "entries");
  expect(JSON.stringify(list?.children[0])).toContain(`"data-tone":"${tone}"`);
});

describe("reverted drift", () => {
  const openDrift = driftStatus("ConfigMap/shop/now", { action: "open" });
  const revertedDrifts = Array.from({ length: 8 }, (_, index) =>
    driftStatus(`ConfigMap/shop/c${index}`),
  );

  test("is collapsed beyond the newest five, with a count of what the status leaves out", () => {
    const page = renderStackPage(
      shopPage({ drift: [openDrift, ...revertedDrifts], earlierDriftCount: 2 }),
      "drift",
    );
    // Of the nine entries, the open one and five reverted ones are shown. Three are collapsed.
    const listLengths = withClass(page, "entries").map((each) => each.children.length);
    expect(listLengths).toEqual([6, 3]);
    expect(withClass(page, "older").map((each) => [each.tag, pageLines(each)[0]])).toEqual([
      ["details", "3 older"],
    ]);
    expect(withClass(page, "count").map((each) => pageLines(each)[0])).toContain("9");
    expect(pageLines(page)).toContain("lockstep drift lists 2 more reverted fields.");
  });

  test("is not collapsed with five entries, and has no note if nothing was reverted", () => {
    const pageWithFiveReverts = renderStackPage(
      shopPage({ drift: [openDrift, ...revertedDrifts.slice(0, 5)] }),
      "drift",
    );
    expect(withClass(pageWithFiveReverts, "older")).toEqual([]);
    expect(
      JSON.stringify(renderStackPage(shopPage({ drift: [openDrift] }), "drift")),
    ).not.toContain("Reverted drift stays");
  });

  test("shows when a deletion was noticed, since the cluster records no time for it", () => {
    const deleted = driftStatus("ConfigMap/shop/a", { class: "missing", at: "", seenAt: ago(60) });
    expect(textOfClass(shopPage({ drift: [deleted] }), "entry-facts", "drift")[0]).toContain(
      "seen 1m ago",
    );
  });
});

test("a fight shows the managers, and whether reverts continue", () => {
  // The first two lines are a drift entry, which uses the same CSS class.
  expect(textOfClass(fightPage(), "entries", "drift").slice(2)).toEqual([
    "Deployment/elastic/web: k9s and kubectl-scale changed spec.replicas 7 times",
    "Contested: further reverts are rate-limited last revert 12s ago first 8m ago",
  ]);
  const fight = { id: "ConfigMap/shop/a", count: 3, first: ago(480), last: ago(12) };
  const fights = [
    { ...fight, path: "/data", managers: ["k9s"], contested: true, stopped: true },
    { ...fight, path: "", managers: [], contested: true, nextRevertAt: "2026-01-01T00:00:00Z" },
    { ...fight, path: "/data/x", managers: ["k9s"], contested: false },
  ];
  expect(textOfClass(shopPage({ fights }), "entries", "drift")).toEqual([
    "ConfigMap/shop/a: k9s changed data 3 times",
    "Contested: reverts are held until the changes stop last revert 12s ago first 8m ago",
    "ConfigMap/shop/a: an unknown field manager changed the whole object 3 times",
    "Contested: further reverts are rate-limited next revert in 0s last revert 12s ago first 8m ago",
    "ConfigMap/shop/a: k9s changed data.x 3 times",
    "Not contested now last revert 12s ago first 8m ago",
  ]);
});

test("a value that waits for its revert says so, and when that is due", () => {
  const waiting = { action: "contested", nextRevertAt: "2026-01-01T00:00:00Z" };
  const drift = [driftStatus("ConfigMap/shop/a", waiting)];
  expect(textOfClass(shopPage({ drift }), "entry-facts", "drift")[0]).toContain(
    "Not reverted yet, because another client keeps changing it next revert in 0s",
  );
});

test("the list of passes shows what each did, and counts the idle ones", () => {
  const passes = [
    // `quietPasses` counts the idle passes that followed. `refused` counts failed writes.
    passRecord({ at: ago(5), quietPasses: 12 }),
    passRecord({
      at: ago(60),
      inSync: false,
      durationMs: 1840,
      counts: { applied: 2, reverted: 1, refused: 1, held: 3 },
      steps: [
        { id: "ConfigMap/shop/a", done: "created" },
        { id: "Secret/shop/b", done: "conflicted" },
      ],
    }),
    passRecord({ at: ago(61), inSync: false, quietPasses: 1 }),
  ];
  const status = stackStatus({ objects: [objectStatus("ConfigMap/shop/a")] });
  expect(textOfClass(pageOf(pageStack(status, { passes })), "pass-list", "diagnostics")).toEqual([
    "In sync",
    "5s ago 1a2b3c4 took 84 ms then 12 passes without changes",
    "2 applied, 1 reverted, 1 failed, 3 held",
    "1m ago 1a2b3c4 took 1.8 s",
    "2 objects",
    "ConfigMap/shop/a created",
    "Secret/shop/b conflicted with a concurrent write",
    "Nothing written",
    "1m ago 1a2b3c4 took 84 ms then 1 pass without changes",
  ]);
});

test("an object is required by its dependents in other stacks", () => {
  const [db, api] = ["StatefulSet.apps/db/db", "Deployment.apps/api/api"];
  const edges = [pageEdge(api, db, "lockstep", "annotation:lockstep.dev/after")];
  const document = pageOf(
    pageStack(stackStatus({ name: "db", objects: [objectStatus(db)] })),
    pageStack(stackStatus({ name: "api", objects: [objectStatus(api)] }), { edges }),
  );
  const { main } = renderRoute(document, { kind: "stack", name: "db" }, new Memos());
  expect(pageLines(main).join("\n")).toContain(
    "Required by\nDeployment/api/api gate lockstep · from lockstep.dev/after in stack api",
  );
});
