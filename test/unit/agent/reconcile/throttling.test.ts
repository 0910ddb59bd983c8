import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";

test.each([
  ["ConfigMap/shop/a", "throttled", false],
  ["lockstep-shop", "throttled", false],
  ["ConfigMap/shop/a", "forbidden", true],
] as const)(
  "after a write of %s fails as %s, a one-shot sync has finished: %s",
  async (name, code, hasFinished) => {
    const { reconciler, source, cluster } = openFakeStack();
    source.commit({ "a.yaml": configMapText("a", "1") });
    cluster.onRequest = (line) => {
      if (line.startsWith("apply") && line.endsWith(name)) throw new ClusterError(code, "no");
    };
    await reconciler.source.fetch();
    await reconciler.pass();
    // `refusals` are the errors from the API server, Git or the forge.
    expect(reconciler.status.refusals).toMatchObject([{ code }]);
    expect(reconciler.hasFinished).toBe(hasFinished);
  },
);
