import { expect, onTestFinished, test } from "vitest";
import { plainRenderer } from "../../../../src/adapters/render/plain/renderer.ts";
import { SOPS_PLACEHOLDERS } from "../../../../src/adapters/render/sops/placeholders.ts";
import { blameObject } from "../../../../src/agent/operations/blame.ts";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import { PreviewPublisher } from "../../../../src/agent/previews/publisher.ts";
import { PreviewRepositories } from "../../../../src/agent/previews/repository/repository.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { ForgeError } from "../../../../src/core/model/base/errors.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { renderStatusText } from "../../../../src/core/state/records/stored-status.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";

const FILES = { "a.yaml": configMapText("a", "old") };

async function openPreviewFixture(stackOptions: Parameters<typeof openFakeStack>[0] = {}) {
  const registry = new StackRegistry();
  const fake = openFakeStack({ ...stackOptions, registry });
  onTestFinished(async () => fake.reconciler.close());
  async function sync(files: Record<string, string>): Promise<string> {
    const commit = fake.source.commit(files);
    await fake.reconciler.source.fetch();
    await fake.reconciler.pass();
    await fake.reconciler.pass();
    if (mergeBase === "" || stackOptions.renderers !== undefined) mergeBase = commit;
    return commit;
  }
  let mergeBase = "";
  await sync(FILES);
  const pulls: object[] = [];
  const comments = new Map<number, string>();
  const forge = {
    limits: { description: 140 },
    comment: async (number: number, body: string) => void comments.set(number, body),
    previews: {
      listOpen: async () => pulls,
      compare: async () => ({ mergeBase }),
      ensureStatus: async () => false,
      listComments: async (id: number) =>
        comments.has(id) ? [{ id, body: comments.get(id) }] : [],
      editComment: async (number: number, { body }) => void comments.set(number, body),
    },
  };
  const ports = {
    openForge: () => forge,
    localStacks: registry,
    openSource: () => fake.source,
    openRenderers: () => stackOptions.renderers ?? [plainRenderer({ sops: SOPS_PLACEHOLDERS })],
  };
  function openPublisher(): PreviewPublisher {
    return new PreviewPublisher(fake.reconciler, {
      ...ports,
      repositories: new PreviewRepositories(),
    });
  }
  let publisher = openPublisher();
  return {
    fake,
    forge,
    comments,
    sync,
    openPullRequest(files: Record<string, string>) {
      const { tip } = fake.source;
      pulls.push({
        number: pulls.length + 1,
        headCommit: fake.source.commit({ ...FILES, ...files }),
      });
      fake.source.tip = tip;
    },
    restart() {
      publisher = openPublisher();
    },
    async publish() {
      await fake.clock.advance(1_000);
      publisher.poll();
      await publisher.publish(new AbortController().signal);
    },
    countRenders: () => fake.infos.filter((each) => each.startsWith("rendering")).length,
  };
}

test("a preview says that the deployment window is closed, until it opens", async () => {
  const config = ['windows: [{ kind: deny, schedule: "30 0 * * *", duration: 1h }]'];
  const shop = await openPreviewFixture({ config });
  shop.openPullRequest({ "a.yaml": configMapText("a", "new") });
  await shop.fake.clock.advance(15 * 60_000);
  await shop.publish();
  expect(shop.comments.get(1)).toContain("no rollout may begin until the deployment window opens");
  await shop.fake.clock.advance(3_600_000);
  await shop.publish();
  expect(shop.comments.get(1)).not.toContain("deployment window");
});

test("50 unchanged pull requests are not rendered again, even after a restart or an unrelated commit", async () => {
  const shop = await openPreviewFixture();
  for (let index = 0; index < 25; index += 1) {
    shop.openPullRequest({ "a.yaml": configMapText("a", `new-${index}`) });
    shop.openPullRequest({ "README.md": String(index) });
  }
  await shop.publish();
  expect(shop.fake.warnings).toEqual([]);
  expect(shop.comments.get(1)).toContain("-   old\n+   new-0");
  await shop.publish();
  shop.restart();
  await shop.publish();
  await shop.sync({ ...FILES, "notes.md": "unrelated" });
  await shop.publish();
  // Only the 25 pull requests that change a manifest are rendered and get a comment.
  expect([shop.comments.size, shop.countRenders()]).toEqual([25, 25]);
});

/**
 * Renders each file as a chart, with `REVISION` and `LOOKUP` replaced. A file that contains
 * `REQUIRED` fails to render as an upgrade if its lookup finds nothing.
 */
const CHART_RENDERER = {
  markers: [],
  prepare: async ({ path, entry }, { source }) => ({
    key: entry.oid,
    chartKey: entry.oid,
    async run({ revision, lookups }) {
      const template = Buffer.from(await source.readBytes(entry.oid)).toString();
      const request = { apiVersion: "v1", kind: "ConfigMap", namespace: "shop", name: "foreign" };
      const [found] = template.includes("LOOKUP") ? await lookups.read(request) : [];
      if (template.includes("REQUIRED") && revision > 1 && found === undefined) {
        throw new RenderError({ where: path, what: "the password is missing", expected: "" });
      }
      const text = template
        .replace("REVISION", revision)
        .replace("LOOKUP", found?.data.value ?? "");
      return [{ path, text, hasExternalInputs: true, isInRelease: true }];
    },
  }),
};

test("a preview renders a chart as its next revision", async () => {
  const shop = await openPreviewFixture({ renderers: [CHART_RENDERER] });
  shop.openPullRequest({ "a.yaml": configMapText("a", "revision-REVISION") });
  await shop.publish();
  expect(shop.comments.get(1)).toContain("+   revision-2");
  expect(shop.comments.get(1)).not.toContain("lookup");
});

test.each(["new-LOOKUP", "new-LOOKUP-REQUIRED"])(
  "a preview of the template %s shows no looked-up value, and says that lookups find nothing",
  async (value) => {
    const shop = await openPreviewFixture({ renderers: [CHART_RENDERER] });
    const metadata = { name: "foreign", namespace: "shop" };
    shop.fake.cluster.put({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata,
      data: { value: "private" },
    });
    await shop.sync({ "a.yaml": configMapText("a", "old-LOOKUP") });
    expect(JSON.stringify(shop.fake.reconciler.source.desired)).toContain("old-private");
    shop.openPullRequest({ "a.yaml": configMapText("a", value) });
    await shop.publish();
    expect(shop.comments.get(1)).toMatch(/\+ {3}new-/);
    expect(shop.comments.get(1)).toContain("`lookup`, which finds nothing in a preview");
    expect(shop.comments.get(1)).not.toContain("private");
  },
);

test("an error in one pull request does not affect the others, and is retried after a minute", async () => {
  const shop = await openPreviewFixture();
  for (const value of ["1", "2"]) shop.openPullRequest({ "a.yaml": configMapText("a", value) });
  const { comment } = shop.forge;
  shop.forge.comment = async () => {
    shop.forge.comment = comment;
    throw new ForgeError("unreachable", "down");
  };
  await shop.publish();
  await shop.publish();
  expect([...shop.comments.keys()]).toEqual([2]);
  await shop.fake.clock.advance(60_000);
  await shop.publish();
  expect([...shop.comments.keys()]).toEqual([2, 1]);
});

test("a forge that hangs does not block reconciliation", async () => {
  const shop = await openPreviewFixture();
  shop.openPullRequest({ "a.yaml": configMapText("a", "new") });
  await new Promise((resolve) => {
    shop.forge.comment = async () => new Promise(resolve);
    void shop.publish();
  });
  const revision = await shop.sync({ "a.yaml": configMapText("a", "merged") });
  expect(shop.fake.reconciler.status).toMatchObject({ revision, inSync: true });
});

test("a pull request is not blamed for the errors of its base, and one that fixes them is previewed", async () => {
  const shop = await openPreviewFixture();
  const broken = { "a.yaml": "apiVersion: v1\nkind: ConfigMap\n" };
  const base = await shop.sync(broken);
  shop.forge.previews.compare = async () => ({ mergeBase: base });
  shop.openPullRequest({ ...broken, "README.md": "unrelated" });
  shop.openPullRequest({ "a.yaml": configMapText("a", "fixed") });
  await shop.publish();
  expect([...shop.comments]).toEqual([[2, expect.stringContaining("-   old\n+   fixed")]]);
});

test("an encrypted value appears as a mask", async () => {
  const shop = await openPreviewFixture();
  const value = "ENC[AES256_GCM,data:abcd,iv:aaaaaaaaaaaaaaaaaaaa,tag:a,type:str]";
  shop.openPullRequest({ "a.yaml": `${configMapText("a", value)}sops:\n  mac: ${value}\n` });
  await shop.publish();
  expect(shop.comments.get(1)).toContain("data.x:\n-   old\n+   (secret)\n");
});

test("a secret that was pasted into a live object appears in no preview, plan, blame or status", async () => {
  const value = "ENC[AES256_GCM,data:abcd,iv:aaaaaaaaaaaaaaaaaaaa,tag:a,type:str]";
  const decrypted = {
    bytes: Buffer.from(configMapText("b", "hidden")),
    secrets: ["hidden", "word"],
  };
  const shop = await openPreviewFixture({
    renderers: [plainRenderer({ sops: { decrypt: async () => decrypted } })],
  });
  const { cluster, source, reconciler } = shop.fake;
  const files = {
    "a.yaml": configMapText("a", "word in Git"),
    "b.yaml": `${configMapText("b", value)}sops:\n  mac: ${value}\n`,
  };
  const base = await shop.sync(files);
  shop.forge.previews.compare = async () => ({ mergeBase: base });
  const live = cluster.objects.get("ConfigMap/shop/a");
  cluster.put(editObject(live, "kubectl-edit", { data: { y: "is hidden" } }));
  const changed = { ...files, "a.yaml": configMapText("a", "new") };
  shop.openPullRequest(changed);
  await shop.publish();
  // Masking a value that is visible in Git would reveal that it is also a secret.
  expect(shop.comments.get(1)).toContain("-   word in Git\n+   new\n  data.y:\n-   (withheld)\n");
  source.commit(changed);
  expect(JSON.stringify(await previewStack(reconciler, { hasDiffs: true }))).not.toContain(
    "hidden",
  );
  const blame = await blameObject(reconciler, idOf(live));
  expect(JSON.stringify(blame)).toContain("word in Git");
  expect(JSON.stringify(blame)).not.toContain("hidden");
  const { status } = await reconciler.pass();
  await reconciler.recorder.flush();
  expect(status.drift[0]).toMatchObject({ path: "/data/y", live: "(secret)" });
  expect(JSON.stringify(cluster.objects.get(objectKey(reconciler.state.ref.id)))).not.toContain(
    "hidden",
  );
});

test("a held object has its pending diff in the status, but not in the state ConfigMap", async () => {
  const shop = await openPreviewFixture();
  await shop.sync({
    "a.yaml": configMapText("a", "pending-value", "{ lockstep.dev/after: ConfigMap/missing }"),
  });
  const { status } = shop.fake.reconciler;
  expect(status.objects[0].diff?.fields).toContainEqual({
    path: "/data/x",
    before: "old",
    after: "pending-value",
  });
  expect(renderStatusText(status)).not.toContain("pending-value");
});

test("a cycle and the prune limit are each reported once", async () => {
  const shop = await openPreviewFixture();
  const spareManifests = Array.from({ length: 12 }, (_, index) =>
    configMapText(`spare-${index}`, "x"),
  );
  const base = await shop.sync({ ...FILES, "spare.yaml": spareManifests.join("---\n") });
  shop.forge.previews.compare = async () => ({ mergeBase: base });
  shop.openPullRequest({
    "hen.yaml": configMapText("hen", "x", "{ lockstep.dev/after: ConfigMap/egg }"),
    "egg.yaml": configMapText("egg", "x", "{ lockstep.dev/after: ConfigMap/hen }"),
  });
  await shop.publish();
  expect(shop.comments.get(1)).toMatch(
    /2 errors, 2 to create, 12 to prune[^]*cycle.*\n.*prune limit.* to the merge commit`/,
  );
});
