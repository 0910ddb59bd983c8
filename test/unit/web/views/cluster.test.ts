import { describe, expect, test } from "vitest";
import type { PageDocument } from "../../../../src/core/report/page-document.ts";
import type { PageNode } from "../../../../src/web/html/node.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { clusterPage } from "../../../support/web/cluster-page.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { linkTargets, pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";

/**
 * 30 stacks with 20 objects each. `mail-worker`, `payments-api` and `search-web` are failing, and
 * two more are not in sync.
 */
const CLUSTER = clusterPage(30);

function textOf(page: PageNode, className: string): readonly string[] {
  return withClass(page, className).flatMap(pageLines);
}

function search(query: string, document: PageDocument = CLUSTER): PageNode {
  return renderPage(document, { kind: "search", query });
}

describe("the overview", () => {
  // The last column is 1 if the page shows totals instead.
  test.each([
    [8, 8, 0],
    [9, 0, 1],
  ])("with %i stacks shows %i of them in full", (count, fullCount, totalsCount) => {
    const page = renderPage(clusterPage(count));
    expect(withClass(page, "stack")).toHaveLength(fullCount);
    expect(withClass(page, "totals")).toHaveLength(totalsCount);
  });

  test("gives the totals, and then the stacks that are not in sync, failing ones first", () => {
    const page = renderPage(CLUSTER);
    expect(textOf(page, "totals")).toEqual([
      "30 stacks, 600 objects",
      "3 failing",
      "1 in progress",
      "1 suspended or off",
      "25 in sync",
    ]);
    expect(textOf(page, "row-name")).toEqual([
      "mail-worker",
      "payments-api",
      "search-web",
      "orders-web",
      "billing-worker",
    ]);
    expect(textOf(page, "row-text")).toContain(
      "apps/search-web/server.yaml:9:3: kind is missing; expected a kind such as Deployment",
    );
    expect(linkTargets(page)).toContain("https://github.com/team/platform/pull/412");
  });

  test("the pages of a group list each of its stacks once", () => {
    const cluster = clusterPage(450);
    const pages = [1, 2, 3, 4].map((page) =>
      textOf(renderPage(cluster, { kind: "group", group: "in-sync", page }), "names"),
    );
    // 445 stacks are in sync. Page 4 does not exist, so it shows the last page.
    expect(pages.map((names) => names.length)).toEqual([200, 200, 45, 45]);
    expect(new Set(pages.flat()).size).toBe(445);
    expect(withClass(renderPage(cluster), "pager").flatMap(linkTargets)).toEqual([
      "/stacks?state=in-sync&page=2",
    ]);
  });

  test("a stack that cannot start is failing, not loading", () => {
    const refusals = [{ id: "", code: "no-work-folder", message: "the stack cannot start" }];
    const status = stackStatus({ revision: "", inSync: false, refusals });
    const page = renderPage(pageOf(pageStack(status, { lastPassAt: "" })));
    expect(textOf(page, "state")).toEqual(["a request failed (no-work-folder)"]);
    expect(textOf(page, "empty")).toEqual([]);
  });
});

describe("search", () => {
  test.each([
    ["imagepullbackoff", ["payments-api"]],
    ["apps/cart-web sync", ["cart-web"]],
    ["9f8e7d6", ["search-web"]],
    ["FAILING  mail", ["mail-worker"]],
    ["Deployment/cart-web/server", ["Deployment/cart-web/server"]],
    ["Deployment.apps/cart-web/server", ["Deployment/cart-web/server"]],
    ["1.5.0 cart-api", ["Deployment/cart-api/server"]],
    ["stalled", ["payments-api", "Deployment/payments-api/server"]],
    [".*", []],
    ["", []],
  ])("%j finds %j", (query, names) => {
    expect(textOf(search(query), "row-name")).toEqual(names);
  });

  test("lists an exact name and problems first, and counts what it leaves out", () => {
    const stacks = [
      stackStatus({ name: "db-backup", inSync: false }),
      stackStatus({ name: "a-db" }),
      stackStatus({ name: "db" }),
    ];
    const document = pageOf(...stacks.map((each) => pageStack(each)));
    expect(textOf(search("db", document), "row-name")).toEqual(["db", "db-backup", "a-db"]);
    expect(textOf(search("1.5.0 deployment"), "row-name").slice(0, 3)).toEqual([
      "payments-api",
      "Deployment/payments-api/server",
      "Deployment/orders-web/server",
    ]);
    expect(textOf(search("configmap"), "hint")).toEqual([
      "470 more; add a word to narrow the search",
    ]);
  });

  test("a stack's name narrows the objects to that stack", () => {
    const objects = [objectStatus("ConfigMap/default/settings")];
    const document = pageOf(
      ...["a1", "b2"].map((name) => pageStack(stackStatus({ name, objects }))),
    );
    expect(textOf(search("b2 settings", document), "row-facts")).toEqual(["stack b2"]);
  });

  test("does not call an object ready while its stack is not enforced", () => {
    const objects = [objectStatus("ConfigMap/default/settings")];
    const document = pageOf(pageStack(stackStatus({ objects, notEnforcing: { lastSeenAt: "" } })));
    expect(textOf(search("settings", document), "row-text")).toEqual(["Unknown"]);
    expect(textOf(search("ready", document), "row-name")).toEqual([]);
  });
});
