import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, test } from "vitest";
import { matchFolders } from "../../../../src/core/children/declarations/folders.ts";
import type { StackTree } from "../../../../src/core/children/tree.ts";
import { childOf, declare, treeOf } from "../../../support/stack/stack-tree.ts";

// `treeOf(settings, declarationsByParent, previousTree)` builds a tree with two configured stacks:
// `prod`, which has the settings, and `infra`, which was renamed from `base`.
// `childOf(settings, spec)` returns `db`, a child of `prod`.

const DECLARES_CHILDREN = { children: { from: ["lockstep"] } };

function rejections(tree: StackTree, parent = "prod"): readonly string[] {
  return tree.children.get(parent)?.rejected.map(({ what }) => what) ?? [];
}

describe("a child", () => {
  test("inherits its parent's settings, except those that describe the parent's files", () => {
    const { child } = childOf(
      {
        namespace: "base",
        dependsOn: ["infra"],
        helm: { values: { a: 1 } },
        kustomize: { namespace: "base" },
        decryption: { ageKeyFile: "key" },
        gates: { progressDeadline: "1h" },
        substitute: { vars: { a: "1", b: "1" }, from: [{ kind: "ConfigMap", name: "cluster" }] },
      },
      { namespace: "db", dependsOn: ["cache"], substitute: { vars: { b: "2" } } },
    );
    expect(child).toMatchObject({
      dependsOn: ["infra", "cache"],
      kustomize: undefined,
      decryption: { ageKeyFile: "key" },
      gates: { progressDeadlineMs: 3_600_000 },
      substitute: { vars: { a: "1", b: "2" }, from: [{ name: "cluster", namespace: "base" }] },
    });
    expect(child.helm).toEqual({ releaseName: "db", valuesFiles: [], values: {} });
  });

  test("leaves previews and promotion to its top-level stack", () => {
    const { child } = childOf(
      {
        previews: { enabled: true, forge: "gitea", tokenEnv: "TOKEN" },
        promote: { branch: "live" },
      },
      {},
    );
    expect([child.previews, child.promote]).toEqual([undefined, undefined]);
  });

  test("needs a path, unless it sets helm.chart", () => {
    const chart = { repository: "oci://registry.example/charts", name: "db", version: "1.0.0" };
    expect(childOf({}, { source: {} }).errors).toEqual(["spec.source.path is missing"]);
    expect(childOf({}, { source: {}, helm: { chart } })).toMatchObject({
      errors: [],
      child: { source: { path: "prod" }, parent: { isChartOnly: true } },
    });
  });

  test("cannot have a path that contains its own declaration", () => {
    expect(childOf({}, { source: { path: "prod" } }).errors).toEqual([
      "spec.source.path contains the declaration itself",
    ]);
  });

  test("accepts an unquoted `mode: off`, which YAML 1.1 reads as false", () => {
    expect(childOf({}, { mode: false })).toMatchObject({ errors: [], child: { mode: "off" } });
  });

  test("keeps its last valid settings under its parent's current limits", () => {
    const before = treeOf({}, { prod: [declare("db", { namespace: "db" })] });
    const broken = { prod: [declare("db", { namespace: "DB" })] };
    expect(
      treeOf({ mode: "observe" }, broken, treeOf({}, broken, before)).byName.get("db"),
    ).toMatchObject({
      namespace: "db",
      mode: "observe",
      parent: { invalid: { hasLastGood: true } },
    });
  });
});

describe("a child's name", () => {
  test.each(["prod", "infra", "base"])(
    "that the configuration already uses, such as %s, is rejected",
    (name) => {
      const tree = treeOf({}, { prod: [declare(name), declare("web")] });
      expect(rejections(tree)).toEqual([`the name ${name} is used by another stack`]);
      expect(tree.stacks.map((each) => each.name)).toEqual(["prod", "infra", "web"]);
    },
  );

  test("that is invalid marks the parent's list of children as incomplete", () => {
    expect(treeOf({}, { prod: [declare("My_App")] }).children.get("prod")).toMatchObject({
      stacks: [],
      isComplete: false,
    });
  });

  test("that is declared twice makes that child invalid", () => {
    const tree = treeOf({}, { prod: [declare("db"), declare("db")] });
    expect(tree.byName.get("db")?.parent?.invalid?.problems).toHaveLength(1);
  });

  test("stays with its parent for as long as that parent declares it", () => {
    const prod = [declare("a", DECLARES_CHILDREN), declare("b", DECLARES_CHILDREN)];
    const before = treeOf({}, { prod, b: [declare("db")] });
    const declaredByBoth = treeOf({}, { prod, a: [declare("db")], b: [declare("db")] }, before);
    expect(declaredByBoth.byName.get("db")?.parent?.name).toBe("b");
    expect(rejections(declaredByBoth, "a")).toHaveLength(1);
    const moved = treeOf({}, { prod, a: [declare("db")] }, declaredByBoth);
    expect(moved.byName.get("db")?.parent?.lineage).toEqual(["prod", "a"]);
  });
});

test("children.limit.stacks rejects new children, not existing ones", () => {
  const parent = { children: { limit: { stacks: 2 } } };
  const before = treeOf(parent, { prod: [declare("b"), declare("c")] });
  const tree = treeOf(parent, { prod: ["a", "b", "c"].map((name) => declare(name)) }, before);
  expect(tree.children.get("prod")?.stacks.map(({ name }) => name)).toEqual(["b", "c"]);
  expect(rejections(tree)).toEqual(["stack prod has more than 2 children"]);
});

test("children.limit.depth rejects the first level beyond it", () => {
  const tree = treeOf(
    { children: { limit: { depth: 2 } } },
    {
      prod: [declare("a", DECLARES_CHILDREN)],
      a: [declare("b", DECLARES_CHILDREN)],
      b: [declare("c")],
    },
  );
  expect([...tree.byName.keys()]).toEqual(["prod", "infra", "a", "b"]);
  expect(rejections(tree, "b")).toEqual(["children are nested more than 2 deep"]);
});

test.each([
  [["/apps/*"], ["apps/a", "apps/b", "apps/link", "apps/module"]],
  [
    ["/apps/*", "!/apps/*l*"],
    ["apps/a", "apps/b"],
  ],
  [["/apps/*/prod"], ["apps/b/prod"]],
  [["*"], ["eu (1)/db"]],
  [["/missing/*"], []],
])("the patterns %j match the folders %j", (patterns, folders) => {
  const files = ["apps/README.md", "apps/.old/x", "apps/a/x", "apps/b/prod/x", "eu (1)/db/x"];
  const entries = [
    ...files.map((path) => ({ path, kind: "file" as const, oid: "" })),
    { path: "apps/link", kind: "symlink" as const, oid: "" },
    { path: "apps/module", kind: "submodule" as const, oid: "" },
  ];
  // A pattern without a leading slash is relative to the folder "eu (1)".
  expect(matchFolders(patterns, "eu (1)", entries)).toEqual(folders);
});

test("a tree does not keep the previous one in memory", async () => {
  const declarations = { prod: [declare("db")] };
  const previous = new WeakRef(treeOf({}, declarations));
  const tree = treeOf({}, declarations, previous.deref());
  // A WeakRef keeps its target until the current task ends.
  await setImmediate();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  expect(previous.deref()).toBeUndefined();
  expect(tree.byName.has("db")).toBe(true);
});
