import { beforeAll, describe, expect, test } from "vitest";
import type { PageDocument } from "../../../../src/core/report/page-document.ts";
import { OTHER_TEAM } from "../../../../src/core/state/status/other-team.ts";
import { Concealment, StackOwners } from "../../../../src/web/access/concealment.ts";
import { loadLayoutLibrary } from "../../../../src/web/graph/layout.ts";
import type { PageNode } from "../../../../src/web/html/node.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { parseRoute } from "../../../../src/web/views/route.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { largePage } from "../../../support/web/large-page.ts";
import { inspectPods, pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { heldPage } from "../../../support/web/page-documents.ts";
import { linkTargets, pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";
import { platformPage } from "../../../support/web/platform-page.ts";

beforeAll(loadLayoutLibrary);

const CRASHING = {
  phase: "Stalled",
  cause: { pod: "api-1", reason: "CrashLoopBackOff", message: "" },
  version: { declared: "crash-1.5.0", running: ["1.4.0"] },
} as const;

function visit(document: PageDocument, path: string): PageNode {
  const { pathname, searchParams } = new URL(path, "http://localhost");
  return renderPage(document, parseRoute(pathname, searchParams));
}

/** The visible texts of each drawn element of a class. */
function drawn(page: PageNode, className: string): string[] {
  return withClass(page, className).map((node) =>
    [...renderHtml(node, 0).matchAll(/<text[^>]*>([^<]*)/g)].map(([, text]) => text).join("|"),
  );
}

function listed(page: PageNode): readonly string[] {
  return withClass(page, "graph-list").flatMap(pageLines);
}

describe("the graph of a stack's objects", () => {
  test("a gate between two objects of one name says which kind holds it", () => {
    const document = JSON.parse(
      JSON.stringify(heldPage()).replaceAll("/elastic/kb", "/elastic/main"),
    );
    const page = visit(document, "/stacks/elastic?tab=graph");
    expect(drawn(page, "graph-label")).toContain("Elasticsearch|must upgrade first");
  });

  test("shows states and versions, links to the objects, and says why a gate holds", () => {
    const page = visit(heldPage(), "/stacks/elastic?tab=graph");
    expect(drawn(page, "graph-box")).toContain("kb|Kibana · elastic|Held|8.19.2 → 9.1.0");
    expect(drawn(page, "graph-label")).toContain("main|must upgrade first");
    expect(linkTargets(withClass(page, "graph-drawing")[0])).toContain(
      "/stacks/elastic/object?id=Deployment.apps%2Felastic%2Fweb",
    );
    expect(listed(page).join("\n")).toContain(
      [
        "kb Held Kibana · elastic · 8.19.2 → 9.1.0",
        "Waits for Elasticsearch/elastic/main, which runs 8.19.2 and must reach 9.1.0 first.",
        "Neighbours",
        "after Elasticsearch main (never newer)",
      ].join("\n"),
    );
  });

  test("of 500 objects, the stalled one and those that hold others have their own boxes", () => {
    const names = drawn(visit(largePage(), "/stacks/platform?tab=graph"), "graph-name");
    const holding = largePage().stacks[0].status.objects.flatMap(({ blockers }) =>
      blockers.map(({ to }) => to.split("/")[2]),
    );
    expect(names).toEqual(expect.arrayContaining(["part-130", ...holding]));
    expect(names.length).toBeLessThan(52);
  });

  test("a workload opens to its pods, of which a failing one is not folded", () => {
    const status = stackStatus({
      name: "shop",
      objects: [objectStatus("Deployment.apps/shop/api")],
    });
    const pods = inspectPods("api", ...Array(20).fill("ready"), "failing");
    const document = pageOf(pageStack(status, { inspect: () => pods }));
    const closed = visit(document, "/stacks/shop?tab=graph");
    expect(drawn(closed, "graph-filter")).toEqual(["20/21 pods"]);
    const open = visit(document, linkTargets(withClass(closed, "graph-filter")[0])[0]);
    expect(drawn(open, "graph-name")).toEqual(["api", "20 objects", "api-20"]);
    const unfolded = visit(document, linkTargets(withClass(open, "graph-fold")[0])[0]);
    expect(drawn(unfolded, "graph-name")).toHaveLength(13);
    expect(visit(document, "/stacks/shop?tab=graph&near=Deployment.apps/other/api")).toEqual(
      closed,
    );
  });

  test("has the objects of other stacks at both ends of a gate", () => {
    const [api, web] = ["api", "web"].map((name) =>
      drawn(visit(platformPage(0), `/stacks/${name}?tab=graph`), "graph-box"),
    );
    expect(api).toContain("server|Deployment · stack web|Held|1.4.0 → 1.5.0");
    expect(web).toContain("server|Deployment · stack api|Held|1.4.0 → 1.5.0|waits for Stack db");
  });

  test("an unapproved change is held, not in progress", () => {
    const objects = [objectStatus("ConfigMap/shop/a", { phase: "Pending" })];
    const status = stackStatus({ name: "shop", objects, approval: { changes: 1, stack: "shop" } });
    const page = visit(pageOf(pageStack(status)), "/stacks/shop?tab=graph");
    expect(drawn(page, "graph-chip")).toEqual(["waits for approval"]);
    expect(pageLines(withClass(page, "graph-counts")[0])).toEqual(["1 held"]);
  });

  test("shows no state while the cluster cannot be compared with Git", () => {
    const [stack] = heldPage().stacks;
    const status = { ...stack.status, notEnforcing: { lastSeenAt: "" } };
    const page = visit(pageOf({ ...stack, status }), "/stacks/elastic?tab=graph");
    expect(drawn(page, "graph-box")).toEqual([]);
  });
});

describe("the graph of stacks", () => {
  test("has parents, gates and dependsOn, without the entries that children inherit", () => {
    const page = visit(platformPage(2), "/graph");
    expect(listed(page).filter((line) => line.startsWith("after"))).toEqual([
      "after prod",
      "after prod",
      "after db (dependsOn)",
      "after ingress (dependsOn)",
      "after teams",
      "after teams",
      "after api (rolled-out)",
    ]);
    expect(drawn(page, "graph-label")).toEqual([
      "db is rolling out",
      "dependsOn",
      "api is rolling out",
    ]);
  });

  test("folds 300 children except the failing one, and unfolds them page by page", () => {
    const document = platformPage(300);
    const page = visit(document, "/graph");
    expect(drawn(page, "graph-name")).toEqual(expect.arrayContaining(["299 stacks", "team-1"]));
    const [pager] = withClass(
      visit(document, linkTargets(withClass(page, "graph-fold")[0])[0]),
      "graph-pager",
    );
    expect(pageLines(pager)).toEqual(["Show all 1 to 12 of 299 Next"]);
    expect(pageLines(withClass(visit(document, linkTargets(pager)[1]), "graph-pager")[0])).toEqual([
      "Show all 13 to 24 of 299 Previous Next",
    ]);
  });

  test("a parent that holds its child is not folded", () => {
    const refusal = { id: "", code: "held-by-parent", message: "it waits" } as const;
    const stacks = Array.from({ length: 30 }, (_, n) => [
      pageStack(stackStatus({ name: `p${n}` })),
      pageStack(
        stackStatus({ name: `c${n}`, parent: `p${n}`, refusals: n === 9 ? [refusal] : [] }),
      ),
    ]);
    const names = drawn(visit(pageOf(...stacks.flat()), "/graph"), "graph-name");
    expect(names).toContain("p9");
    expect(names).not.toContain("p8");
  });

  test("draws 400 failing stacks, and counts further ones", () => {
    const objects = [objectStatus("Deployment.apps/shop/api", CRASHING)];
    const stacks = Array.from({ length: 401 }, (_, index) =>
      pageStack(stackStatus({ name: `s${index}`, objects }), { dependsOn: [`s${index - 1}`] }),
    );
    const page = visit(pageOf(...stacks), "/graph");
    expect(withClass(page, "graph-chip")).toHaveLength(400);
    expect(pageLines(withClass(page, "graph-counts")[0])[0]).toMatch(/^401 failing: s0, s1, /);
    expect(pageLines(page)).toContain("No room for 1 more failing or holding stack.");
  });

  test.each([
    ["api", ["prod", "db", "api", "web"]],
    ["team-20", ["ingress", "teams", "team-20"]],
  ])("the neighbours of %s are %j", (name, expected) => {
    const names = drawn(visit(platformPage(30), `/graph?near=${name}`), "graph-name");
    expect(names.toSorted()).toEqual(expected.toSorted());
  });

  test("a stack's header has both directions on every tab", () => {
    const [facts] = withClass(visit(platformPage(0), "/stacks/api"), "facts");
    expect(pageLines(facts).join(" ")).toContain("Depends on db Required by web");
  });

  test("a stack's box and its closed gate name the failure in a few words", () => {
    const [api] = platformPage(0).stacks;
    const [held] = api.status.objects;
    const blockers = [{ ...held.blockers[0], reason: "Stalled" } as const];
    const objects = [
      objectStatus("Deployment.apps/db/cache", { version: held.version }),
      objectStatus("Deployment.apps/db/postgres", CRASHING),
    ];
    const waiting = { ...api, status: { ...api.status, objects: [{ ...held, blockers }] } };
    const page = visit(pageOf(waiting, pageStack(stackStatus({ name: "db", objects }))), "/graph");
    expect(drawn(page, "graph-label")).toEqual(["db crashes"]);
    expect(drawn(page, "graph-box")[0]).toMatch(
      /\|postgres 1.4.0 → crash-1.5.0\|.*\|postgres crashes$/,
    );
  });
});

function seenBy(...names: readonly string[]): PageDocument {
  const { stacks } = platformPage(3);
  const owners = new StackOwners();
  owners.update(stacks);
  const concealment = new Concealment(owners, new Set(names));
  const shown = stacks.filter(({ status }) => names.includes(status.name));
  return pageOf(...shown.map((each) => concealment.stack(each, [])));
}

describe("a team's graph", () => {
  test.each([
    "/graph",
    "/graph?focus=db",
    "/graph?near=api",
    "/stacks/api?tab=graph",
    "/stacks/api?tab=graph&near=Deployment.apps/api/server",
    "/stacks/team-0?tab=graph",
  ])("%s shows nothing of other teams", (path) => {
    const document = seenBy("api", "team-0");
    expect(document.stacks.flatMap(({ dependsOn }) => dependsOn)).toEqual([OTHER_TEAM, OTHER_TEAM]);
    const page = visit(document, path);
    expect(drawn(page, "graph-box")).not.toEqual([]);
    expect(renderHtml(page, 0)).not.toMatch(/\b(db|web|prod|ingress|teams|team-1)\b/);
  });

  test.each([
    ["/graph?near=", "db"],
    ["/stacks/api?tab=graph&near=", "Deployment.apps/web/server"],
  ])("%s%s looks as if the hidden name did not exist", (path, name) => {
    const document = seenBy("api", "team-0");
    expect(visit(document, path + name)).toEqual(visit(document, `${path}nothing`));
  });

  test.each([
    ["api", "/graph"],
    ["web", "/graph"],
    ["web", "/stacks/web?tab=graph"],
  ])("%s waits for a grey box without links in %s", (name, path) => {
    const [graph] = withClass(visit(seenBy(name), path), "graph");
    const [grey] = withClass(graph, "graph-box");
    expect([
      grey.attributes["data-tone"],
      ...drawn(grey, "graph-name"),
      ...linkTargets(grey),
    ]).toEqual(["quiet", "Another team&#39;s stack"]);
    expect(drawn(graph, "graph-label")).toEqual(["Another team&#39;s stack|is rolling out"]);
    expect(pageLines(withClass(graph, "graph-counts")[0])).toEqual(["1 held"]);
  });
});

test.each([
  ["/stacks/elastic?tab=graph", "the rollout ends", heldPage(), /./],
  ["/graph", "the rollout ends", platformPage(6), /./],
  ["/stacks/platform?tab=graph", "the same objects fail and hold", largePage(), /Applying/],
  ["/graph", "the same stacks fail", platformPage(30), /Changes/],
])("nothing in %s moves if %s", (path, _, during, ending) => {
  const after = during.stacks.map((stack) => {
    const objects = stack.status.objects
      .map((each) => (ending.test(each.phase) ? objectStatus(each.id) : each))
      .toReversed();
    return { ...stack, edges: [...stack.edges], status: { ...stack.status, objects } };
  });
  const [first, second] = [during, pageOf(...after)].map((document) =>
    renderHtml(withClass(visit(document, path), "graph-drawing")[0], 0),
  );
  const geometry = /viewBox="[^"]+"|<g transform="[^"]+"|"graph-frame"[^>]+|<path d="[^"]+"/g;
  expect(second).not.toBe(first);
  expect(second.match(geometry)?.toSorted()).toEqual(first.match(geometry)?.toSorted());
});
