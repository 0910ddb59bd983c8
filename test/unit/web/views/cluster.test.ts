import { describe, expect, test } from "vitest";
import type { PageDocument } from "../../../../src/core/report/page-document.ts";
import type { PageNode } from "../../../../src/web/html/node.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { clusterPage } from "../../../support/web/cluster-page.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import {
  linkTargets,
  pageLines,
  renderPage,
  renderStackPage,
  withClass,
} from "../../../support/web/page-text.ts";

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
  test.each([1, 8, 9])("is a table, also with %i stacks", (count) => {
    const page = renderPage(clusterPage(count));
    expect(withClass(page, "row-name")).toHaveLength(count);
    expect(withClass(page, "card")).toEqual([]);
  });

  test("gives the totals, and then the stacks, failing ones first", () => {
    const page = renderPage(CLUSTER);
    expect(textOf(page, "totals")).toEqual([
      "30 in all",
      "3 in need of a person",
      "1 handled automatically",
      "1 left alone on purpose",
      "25 in sync",
    ]);
    expect(textOf(page, "row-name").slice(0, 6)).toEqual([
      "mail-worker",
      "payments-api",
      "search-web",
      "orders-web",
      "billing-worker",
      "billing-api",
    ]);
    expect(textOf(page, "row-text")).toContain(
      "apps/search-web/server.yaml:9:3: kind is missing; expected a kind such as Deployment.",
    );
    expect(linkTargets(page)).toContain("https://github.com/team/platform/pull/412");
  });

  test.each([
    [undefined, [50, 50, 20, 20], "/stacks?page=2"],
    ["in-sync", [50, 50, 15, 15], "/stacks?state=in-sync&page=2"],
  ] as const)("the pages of the group %s list each of its stacks once", (group, counts, next) => {
    const cluster = clusterPage(120);
    // Page 4 does not exist, so it shows the last page.
    const pages = [1, 2, 3, 4].map((page) => renderPage(cluster, { kind: "group", group, page }));
    const names = pages.map((page) => textOf(page, "row-name"));
    expect(names.map(({ length }) => length)).toEqual(counts);
    expect(new Set(names.flat()).size).toBe(names.slice(0, 3).flat().length);
    expect(withClass(pages[0], "pager").flatMap(linkTargets)).toEqual([next]);
  });

  test("a stack that cannot start is failing, not loading", () => {
    const refusals = [{ id: "", code: "no-work-folder", message: "the stack cannot start" }];
    const status = stackStatus({ revision: "", inSync: false, refusals });
    const page = renderStackPage(pageOf(pageStack(status, { lastPassAt: "" })));
    expect(textOf(page, "badge")).toEqual(["Error"]);
    expect(textOf(page, "sentence")).toEqual(["A request failed."]);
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
      "470 more. Add a word to narrow the search.",
    ]);
  });

  test("a stack's name narrows the objects to that stack", () => {
    const objects = [objectStatus("ConfigMap/default/settings")];
    const document = pageOf(
      ...["a1", "b2"].map((name) => pageStack(stackStatus({ name, objects }))),
    );
    expect(textOf(search("b2 settings", document), "row-facts")).toEqual(["Stack b2"]);
  });

  test("does not call an object ready while its stack is not enforced", () => {
    const objects = [objectStatus("ConfigMap/default/settings")];
    const document = pageOf(pageStack(stackStatus({ objects, notEnforcing: { lastSeenAt: "" } })));
    expect(textOf(search("settings", document), "row-text")).toEqual(["Unknown"]);
    expect(textOf(search("ready", document), "row-name")).toEqual([]);
  });
});
