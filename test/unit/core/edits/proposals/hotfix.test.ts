import { expect, test } from "vitest";
import { renderHotfixPullRequest } from "../../../../../src/core/edits/proposals/hotfix.ts";

test.each([
  ["ConfigMap/shop/app.config", "ConfigMap/shop/app.config"],
  ["Ingress.networking.k8s.io/shop/shop.example", "Ingress/shop/shop.example"],
])("the title of a hot-fix of %s omits only the API group", (id, shown) => {
  const { title } = renderHotfixPullRequest({
    stack: "shop",
    cluster: "demo",
    hotfix: { id, reason: "", untilMs: 0 },
    adoption: { files: new Map(), edited: [], unadopted: [] },
    pin: {},
    isBehindTip: false,
  });
  expect(title).toBe(`Hot-fix of ${shown} in demo`);
});
