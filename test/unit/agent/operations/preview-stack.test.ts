import { expect, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { removeRevisions } from "../../../support/agent/pins.ts";

/** Syncs a stack, and reopens it as after a restart. */
async function syncAndReopen(): Promise<FakeStack> {
  const previousAgent = openFakeStack();
  previousAgent.source.commit({ "a.yaml": configMapText("a", "1") });
  for (const _ of [1, 2]) {
    await previousAgent.clock.advance(10_000);
    await previousAgent.reconciler.source.fetch();
    await previousAgent.reconciler.pass();
  }
  return openFakeStack({ reuseFrom: previousAgent });
}

test("a preview plans the active revision", async () => {
  const fake = await syncAndReopen();
  const { objects, revision } = await previewStack(fake.reconciler);
  expect(objects.map(({ id, action }) => `${id} ${action}`)).toEqual(["ConfigMap/shop/a keep"]);
  expect(revision).not.toBe("");
});

test("a preview without Git or a stored revision lists no objects, rather than those of an earlier run", async () => {
  const fake = await syncAndReopen();
  removeRevisions(fake.cluster);
  fake.source.onRequest = () => {
    throw new SourceError("unreachable", "down");
  };
  // `refusals` are the errors from the API server, Git or the forge.
  const { objects, refusals, revision } = await previewStack(fake.reconciler);
  expect(fake.reconciler.status.objects).toHaveLength(1);
  expect([revision, objects, refusals.map(({ code }) => code)]).toEqual(["", [], ["unreachable"]]);
});

test("a preview of a missing ref lists no objects, even if a revision is active", async () => {
  const fake = await syncAndReopen();
  fake.source.onRequest = (line) => {
    // "tip" is the request for the newest commit of the branch.
    if (line === "tip") throw new SourceError("no-such-branch", "no branch topic");
  };
  const defaultPreview = await previewStack(fake.reconciler);
  expect([defaultPreview.objects.length, defaultPreview.revision === ""]).toEqual([1, false]);
  const refPreview = await previewStack(fake.reconciler, { isRefRequested: true });
  expect([refPreview.objects, refPreview.revision]).toEqual([[], ""]);
});

test.each([
  { unfinishedPasses: 2, expected: { objects: [{ action: "keep" }], refusals: [] } },
  { unfinishedPasses: 3, expected: { revision: "", objects: [], refusals: [{ id: "" }] } },
])(
  "a preview plans again after $unfinishedPasses unfinished passes, or says that it could not",
  async ({ unfinishedPasses, expected }) => {
    const { reconciler } = await syncAndReopen();
    // A pass plans four times while the Helm release that it rendered turns out to be outdated.
    let rejectionsLeft = unfinishedPasses * 4;
    reconciler.source.confirmRelease = async () => (rejectionsLeft -= 1) < 0;
    expect(await previewStack(reconciler)).toMatchObject(expected);
  },
);
