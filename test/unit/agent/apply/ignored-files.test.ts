import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

type Files = Record<string, string>;

const STAYS = { "stays.yaml": configMapText("stays", "1") };
const DB = configMapText("db", "1");

async function run(conventions?: string) {
  const stack = openFakeStack();
  const { clock, cluster, reconciler, source } = stack;
  Object.assign(reconciler.setup.config.source, { conventions });
  source.commit({ ...STAYS, "db.yaml": DB });
  runFakeStack(stack);
  await clock.advance(2_000);
  async function push(files: Files, message?: string): Promise<void> {
    source.commit({ ...STAYS, ...files }, message);
    await reconciler.source.fetch();
    reconciler.queue.requestPass();
    await clock.advance(2_000);
  }
  return { push, reconciler, exists: () => cluster.objects.has(keyFrom("ConfigMap/shop/db")) };
}

test.each<[string, Files, string?]>([
  [".lockstepignore", { "db.yaml": DB, ".lockstepignore": "d*" }],
  [".sourceignore", { "db.yaml": DB, ".sourceignore": "d*" }, "flux"],
  ["Argo CD's marker", { "db.yaml": `# +argocd:skip-file-rendering\n${DB}` }, "argocd"],
])("the prune of a manifest that %s excludes needs confirmation", async (_, files, conventions) => {
  const { exists, push, reconciler } = await run(conventions);
  await push(files);
  expect(reconciler.status.orphans[0]?.reason).toContain("db.yaml is still in Git");
  await push(files, "Remove it\n\nLockstep-Confirm-Prune: shop");
  expect(exists()).toBe(false);
});

test("a manifest that has moved since it was applied is recognised too", async () => {
  const { exists, push } = await run();
  await push({ "data/db.yaml": DB });
  await push({ "data/db.yaml": DB, ".lockstepignore": "data/" });
  expect(exists()).toBe(true);
});

test("a removed manifest is pruned at once, although an ignored file has a copy", async () => {
  const { exists, push } = await run();
  await push({ "examples/db.yaml": DB, ".lockstepignore": "examples/" });
  expect(exists()).toBe(false);
});
