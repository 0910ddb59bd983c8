import { expect, test } from "vitest";
import { PageLookups } from "../../../../src/web/events/lookups.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { inspectPods, pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";

const OBJECTS = ["web", "api"].map((name) => objectStatus(`Deployment.apps/shop/${name}`));

test.each([
  ["web-0", ["Pod web-0 · Stack shop"]],
  ["pod/web-0", ["Pod web-0 · Stack shop"]],
  ["shop deployment web-0", ["Pod web-0 · Stack shop"]],
  ["web-7", []],
])("a search for %s, with the healthy pod web-0, finds %j", (query, expected) => {
  const inspected = new Set<string>();
  const stack = pageStack(stackStatus({ name: "shop", objects: OBJECTS }), {
    inspect(id) {
      inspected.add(id);
      return inspectPods(id.split("/")[2], "ready");
    },
  });
  const page = renderPage(pageOf(stack), { kind: "search", query });
  expect(withClass(page, "row-facts").flatMap(pageLines)).toEqual(expected);
  expect([...inspected]).toEqual(["Deployment.apps/shop/web"]);
});

test("a standby loads the objects of only the stack that may have the pod", async () => {
  const loaded: string[] = [];
  const stacks = OBJECTS.map((object, index) =>
    pageStack(stackStatus({ name: `stack${index}`, objects: [object] }), {
      load: async (detail) => void (detail === "objects" && loaded.push(object.id)),
    }),
  );
  const visitor = { read: () => pageOf(...stacks), watch: () => () => undefined };
  await new PageLookups(() => 0).extend(visitor, { kind: "search", query: "api-0" });
  expect(loaded).toEqual(["Deployment.apps/shop/api"]);
});
