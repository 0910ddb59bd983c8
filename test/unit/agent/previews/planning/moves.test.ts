import { expect, test } from "vitest";
import { objectAt } from "../../../../../src/core/model/object/json.ts";
import { CHART } from "../../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { FILES, runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";
import { helmHook, hookJob } from "../../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../../support/manifests/kube-manifests.ts";
import { kustomization } from "../../../../support/stack/flux-objects.ts";

// In `FILES`, `prod` has the children `a`, `b` and `team`, and `team` has the child `deep`.
const DEEP_SPEC = { source: { path: "deep" } };
const SECRET = "apiVersion: v1\nkind: Secret\nmetadata: { name: db }\ndata: { password: YQ== }\n";
const CLAIM = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: { name: data }\nspec: {}\n";
const WITH_SECRET = { ...FILES, "deep/secret.yaml": SECRET };
const MIDDLE_DECLARATION = stackDocument("middle", {
  source: { path: "middle" },
  children: { from: ["lockstep"] },
});

test.each([
  ["one level", FILES, "team/deep.yaml"],
  [
    "two levels",
    {
      ...FILES,
      "team/deep.yaml": MIDDLE_DECLARATION,
      "middle/deep.yaml": stackDocument("deep", DEEP_SPEC),
    },
    "middle/deep.yaml",
  ],
])(
  "moving a child %s up the tree does not hide the removal of another child",
  async (_, files, oldDeclarationPath) => {
    const agent = await runPreviewedParent({
      ...files,
      "team/README.md": "",
      "middle/README.md": "",
    });
    const comment = await agent.preview({
      [oldDeclarationPath]: null,
      "clusters/prod/deep.yaml": stackDocument("deep", DEEP_SPEC),
      "apps/b/b.yaml": null,
    });
    expect(comment).toMatch(/`ConfigMap\S+b` is \*\*pruned\*\*/);
    expect(agent.statuses).toEqual(["success 1 stack removed: 1 to prune"]);
  },
);

test("the preview names a child whose declaration becomes unreadable", async () => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({ "team/deep.yaml": stackDocument("Deep!", DEEP_SPEC) });
  expect(comment).toContain("the declaration of stack deep is missing or cannot be read");
});

test("renaming a child is shown as a take-over of its objects, without diffs", async () => {
  const agent = await runPreviewedParent(WITH_SECRET);
  const comment = await agent.preview({ "team/deep.yaml": stackDocument("next", DEEP_SPEC) });
  expect(comment).toContain("| `next` | added | 3 to take over |");
  expect(comment).not.toMatch(/```diff|Not compared/);
});

test("a renamed child with the same Helm release name takes over its objects", async () => {
  const spec = { helm: { chart: CHART, releaseName: "db" } };
  const agent = await runPreviewedParent({ "clusters/prod/db.yaml": stackDocument("db", spec) });
  const comment = await agent.preview({ "clusters/prod/db.yaml": stackDocument("pg", spec) });
  expect(comment).toContain("| `pg` | added | 1 to take over |");
});

test.each([
  [
    "a rename",
    {
      "team/deep.yaml": stackDocument("next", DEEP_SPEC),
      "deep/moving.yaml": configMapText("moving", "new"),
    },
  ],
  [
    "a move to the parent",
    { "deep/moving.yaml": null, "clusters/prod/moving.yaml": configMapText("moving", "new") },
  ],
])("%s with an edit shows only the edit", async (_, changes) => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview(changes);
  expect(comment.match(/^[+-] {2}.*/gm)).toEqual(["-   old", "+   new"]);
  expect(comment).toContain("1 to change");
});

test("a rename shows no value from a Secret", async () => {
  const agent = await runPreviewedParent();
  const metadata = { name: "vars", namespace: "shop" };
  agent.cluster.put({ apiVersion: "v1", kind: "Secret", metadata, data: { A: btoa("private") } });
  const spec = { ...DEEP_SPEC, substitute: { from: [{ kind: "Secret", name: "vars" }] } };
  await agent.advanceBase({
    "team/deep.yaml": stackDocument("deep", spec),
    "deep/deep.yaml": configMapText("deep", "${A}"),
  });
  const comment = await agent.preview({
    "team/deep.yaml": stackDocument("next", spec),
    "deep/deep.yaml": configMapText("deep", "new"),
  });
  expect(comment).toContain("-   (secret)\n+   new");
  expect(comment).not.toContain("private");
});

test("an object that moves from another repository shows no earlier value", async () => {
  const other = stackDocument("other", { source: { url: "https://git.example/team/other" } });
  const agent = await runPreviewedParent(
    { "clusters/prod/other.yaml": other },
    { "x.yaml": configMapText("x", "private") },
  );
  const comment = await agent.preview({
    "clusters/prod/other.yaml": null,
    "clusters/prod/x.yaml": configMapText("x", "new"),
  });
  expect(comment).toContain("| `prod` | changed | 1 to take over |");
  expect(comment).not.toContain("private");
});

test("an added child does not list an existing namespace as a change", async () => {
  const agent = await runPreviewedParent();
  const spec = { source: { path: "new" }, namespace: "a", createNamespace: true };
  const comment = await agent.preview({
    "team/new.yaml": stackDocument("new", spec),
    "new/new.yaml": configMapText("new", "1"),
  });
  expect(comment).toContain("| `new` | added | 1 to create |");
});

test("a child that is declared again does not show its passwords as new", async () => {
  const agent = await runPreviewedParent({ ...WITH_SECRET, "deep/claim.yaml": CLAIM });
  await agent.advanceBase({ "team/deep.yaml": configMapText("team", "1") });
  const comment = await agent.preview({ "team/again.yaml": stackDocument("deep", DEEP_SPEC) });
  expect(comment).toContain("| `deep` | added | 1 to take over |");
  expect(comment).toMatch(/Not compared.*`Secret\S+db`/);
  expect(comment).not.toContain("```diff");
});

test("the take-over of a Helm release does not list its install hook", async () => {
  const agent = await runPreviewedParent();
  const hook = hookJob("setup", helmHook("pre-install"));
  const main = configMapManifest("release", { a: "1" });
  const annotations = { "meta.helm.sh/release-name": "new" };
  agent.cluster.put({ ...hook, metadata: { ...objectAt(hook, "metadata"), namespace: "shop" } });
  agent.cluster.put(configMapManifest("release", { a: "1" }, { namespace: "shop", annotations }));
  const comment = await agent.preview({
    "team/new.yaml": stackDocument("new", { source: { path: "new" } }),
    "new/hook.yaml": JSON.stringify(hook),
    "new/main.yaml": JSON.stringify(main),
  });
  expect(comment).toContain("| `new` | added | 1 to take over |");
  expect(comment).not.toContain("setup");
});

const APPLICATION = {
  apiVersion: "argoproj.io/v1alpha1",
  kind: "Application",
  metadata: { name: "web", namespace: "argocd" },
  spec: {
    project: "default",
    source: { repoURL: "https://git.example/team/prod", path: "web" },
    destination: { server: "https://kubernetes.default.svc", namespace: "shop" },
    syncPolicy: { automated: { prune: true } },
  },
};

test.each([
  ["Application argocd/web has no resources-finalizer", APPLICATION],
  ["flux-system/web does not set spec.prune: true", kustomization("web", { prune: false })],
  ["has spec.deletionPolicy: Orphan", kustomization("web", { deletionPolicy: "Orphan" })],
])("a removal keeps the objects, and says that %s", async (cause, object) => {
  const files = {
    "clusters/prod/web.yaml": JSON.stringify(object),
    "clusters/prod/own.yaml": configMapText("own", "1"),
    "web/a.yaml": configMapText("a", "1"),
  };
  const settings = { children: { from: ["flux", "argocd"] } };
  const agent = await runPreviewedParent(files, {}, { settings });
  expect(await agent.preview({ "clusters/prod/web.yaml": null })).toContain(cause);
});
