import { describe, expect, test } from "vitest";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { codesOf } from "../../../support/plan/message-codes.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;
type Files = Readonly<Record<string, string>>;

const MOVED_CONFIG_MAP = JSON.stringify({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "moved", namespace: "common" },
});

const INVALID_MANIFEST = "apiVersion: v1\nkind: Secret\ndata: [";

function declareChild(name: string, spec: JsonObject = {}, folder = "clusters/prod"): Files {
  return { [`${folder}/${name}.yaml`]: stackDocument(name, { source: { path: name }, ...spec }) };
}

const PARENT_SPEC = { children: { from: ["lockstep"] } };

const FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "apps/b/b.yaml": configMapText("b", "1"),
  "infra/infra.yaml": configMapText("infra", "1"),
  "clusters/prod/common.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: common}}",
  "clusters/prod/own.yaml": configMapText("own", "1"),
};

const FOLDER_BY_STACK: Files = { prod: "clusters/prod", infra: "infra", a: "apps/a", b: "apps/b" };

/** Runs `prod` and the configured stack `infra`, which reads the same repository. */
async function runProdAndInfra(files: Files, selectedStacks?: readonly string[]): Promise<Agent> {
  const agent = await runParent({ ...FILES, ...files });
  const infra = { source: { ...agent.prod.source, path: "infra" } };
  await agent.install({ prod: agent.prod, infra }, selectedStacks);
  expect(["prod", "infra"].map((name) => agent.statusOf(name)?.inSync)).toEqual([true, true]);
  return agent;
}

function ownerOf({ cluster }: Agent, id = "common/moved"): string | undefined {
  const object = cluster.objects.get(keyFrom(`ConfigMap/${id}`));
  return object && labelOf(object, CONTROL_KEYS.stack);
}

function deletesOf({ cluster }: Agent): readonly string[] {
  return cluster.writes().filter((line) => line.startsWith("delete"));
}

/** Columns: title, the name of the destination stack, the files that add the object to it. */
const DESTINATIONS: readonly (readonly [string, string, Files])[] = [
  ["the parent", "prod", { "clusters/prod/moved.yaml": MOVED_CONFIG_MAP }],
  ["a configured stack", "infra", { "infra/moved.yaml": MOVED_CONFIG_MAP }],
  ["a child", "b", { "apps/b/moved.yaml": MOVED_CONFIG_MAP }],
  ["a new child", "c", { "apps/c/moved.yaml": MOVED_CONFIG_MAP }],
  [
    "a new grandchild",
    "db",
    {
      ...declareChild("team", PARENT_SPEC),
      ...declareChild("db", {}, "team"),
      "db/moved.yaml": MOVED_CONFIG_MAP,
    },
  ],
];

const DB_CHILD_FILES = {
  ...declareChild("db", { namespace: "db" }),
  "db/moved.yaml": MOVED_CONFIG_MAP,
};

/**
 * Broken versions of the child `db`. Deleting `db/x.yaml` and committing `DB_CHILD_FILES` repairs
 * each. Columns: title, files, the stack and the fault that hold another stack's prune.
 */
const BROKEN_CHILDREN: readonly (readonly [string, Files, string])[] = [
  ["an invalid file", { ...DB_CHILD_FILES, "db/x.yaml": INVALID_MANIFEST }, "db, InvalidCommit"],
  [
    "a misspelled key",
    { ...DB_CHILD_FILES, "clusters/prod/db.yaml": stackDocument("db", { sorce: { path: "db" } }) },
    "db, InvalidDeclaration",
  ],
  [
    "a misspelled kind",
    {
      ...DB_CHILD_FILES,
      "clusters/prod/db.yaml": stackDocument("db", { source: { path: "db" } }).replace(
        "Stack",
        "Stak",
      ),
    },
    "db, InvalidDeclaration",
  ],
  [
    "an invalid name",
    {
      ...DB_CHILD_FILES,
      "clusters/prod/db.yaml": stackDocument("a.b", { source: { path: "db" } }),
    },
    "prod, RejectedChild",
  ],
  [
    "a declaration that does not parse",
    {
      ...DB_CHILD_FILES,
      "clusters/prod/db.yaml":
        "apiVersion: lockstep.dev/v1\nkind: Stack\nspec: {source: {path: db}",
    },
    "prod, HasUnparsedFile",
  ],
  [
    "a file that does not parse",
    { ...DB_CHILD_FILES, "db/db.yaml": configMapText("db", "1"), "db/moved.yaml": "name: [moved" },
    "db, HasUnparsedFile",
  ],
];

describe.each(["prod", "infra", "a"])("an object that leaves stack %s", (from) => {
  const path = `${FOLDER_BY_STACK[from]}/moved.yaml`;

  test.each(DESTINATIONS.filter(([, to]) => to !== from))(
    "is taken over by %s",
    async (_, to, files) => {
      const agent = await runProdAndInfra({ [path]: MOVED_CONFIG_MAP });
      await agent.push({ [path]: null, ...files });
      expect(deletesOf(agent)).toEqual([]);
      expect(ownerOf(agent)).toBe(to);
      expect(agent.statusOf("prod")?.inSync).toBe(true);
    },
  );

  test.each(BROKEN_CHILDREN)(
    "is not pruned while it may be moving to a new child with %s",
    async (_, files, cause) => {
      const agent = await runProdAndInfra({ [path]: MOVED_CONFIG_MAP });
      await agent.push({ [path]: null, ...files });
      // If the file that does not parse is the stack's own, the reason names that file instead.
      const expected =
        cause === `${from}, HasUnparsedFile`
          ? "UnparsedFile(clusters/prod/db.yaml)"
          : `MayBeMoving(${cause})`;
      const { orphans } = agent.statusOf(from);
      expect(orphans.map(({ action, why }) => `${action} ${codesOf(why)}`)).toEqual([
        `hold ${expected}`,
      ]);
      await agent.push({ ...DB_CHILD_FILES, "db/x.yaml": null });
      expect(deletesOf(agent)).toEqual([]);
      expect(ownerOf(agent)).toBe("db");
    },
  );
});

describe("if this process runs only `infra`, and not the parent `prod`,", () => {
  const ORPHAN_FILES = { "infra/gone.yaml": configMapText("gone", "1") };

  test.each([
    ...DESTINATIONS.filter(([, to]) => to !== "infra").map(
      ([title, , files]) => [title, files] as const,
    ),
    ...BROKEN_CHILDREN.slice(0, 3).map(
      ([title, files]) => [`a child with ${title}`, files] as const,
    ),
  ])("an object is not pruned if it moves to %s", async (_, files) => {
    const agent = await runProdAndInfra({ "infra/moved.yaml": MOVED_CONFIG_MAP }, ["infra"]);
    await agent.push({ "infra/moved.yaml": null, ...files });
    expect(deletesOf(agent)).toEqual([]);
    const { reason, why } = agent.statusOf("infra").orphans[0];
    expect(codesOf(why) || reason).toMatch(/^MayBeMoving|^it is moving to stack/);
  });

  test("an object that moves nowhere is pruned", async () => {
    const agent = await runProdAndInfra(ORPHAN_FILES, ["infra"]);
    await agent.push({ "infra/gone.yaml": null });
    expect(ownerOf(agent, "shop/gone")).toBeUndefined();
  });

  test("`infra` takes over an object that leaves a child of `prod`", async () => {
    const agent = await runProdAndInfra({ "apps/a/moved.yaml": MOVED_CONFIG_MAP }, ["infra"]);
    await agent.push({ "apps/a/moved.yaml": null, "infra/moved.yaml": MOVED_CONFIG_MAP });
    expect(ownerOf(agent)).toBe("infra");
  });
});

describe("a broken child", () => {
  const ORPHAN_FILES = { "apps/a/gone.yaml": configMapText("gone", "1") };
  const ORPHAN_REMOVAL = { "apps/a/gone.yaml": null };

  test.each(BROKEN_CHILDREN)(
    "with %s does not hold the prune of an unrelated object",
    async (_, files) => {
      const agent = await runProdAndInfra({ ...ORPHAN_FILES });
      await agent.push({ ...files, ...ORPHAN_REMOVAL });
      expect(ownerOf(agent, "a/gone")).toBeUndefined();
    },
  );

  test.each<[string, Files]>([
    ["is in the broken child's namespace", declareChild("db", { namespace: "a" })],
    ["is in a namespace that the broken child's files name", { "db/y.tpl": "namespace: a" }],
    ["is named in the broken child's files", { "db/y.tpl": "url: http://gone.a.svc" }],
    [
      "is named in a base of the broken child's kustomization",
      { "db/x/kustomization.yaml": "resources: [../../base]", "base/y.tpl": "name: gone" },
    ],
    [
      "may move to a child of the broken child",
      {
        ...declareChild("db", { namespace: "db", ...PARENT_SPEC }),
        "db/sub.yaml": stackDocument("sub", { source: { path: "sub" }, namespace: "a" }).slice(
          0,
          -1,
        ),
      },
    ],
  ])("holds the prune of another stack's orphan that %s", async (_, files) => {
    const agent = await runProdAndInfra(ORPHAN_FILES);
    await agent.push({
      ...DB_CHILD_FILES,
      ...ORPHAN_REMOVAL,
      "db/x.yaml": INVALID_MANIFEST,
      ...files,
    });
    expect(codesOf(agent.statusOf("a")?.orphans[0]?.why)).toContain("MayBeMoving(db,");
  });

  test("whose repository is unreachable holds prunes only in its own namespace", async () => {
    const source = { url: "https://git.example/team/db" };
    const children = {
      folders: ["/apps/*"],
      from: ["lockstep"],
      allow: { repositories: [source.url] },
    };
    const agent = await runParent(
      { ...FILES, ...ORPHAN_FILES, "apps/b/gone.yaml": ORPHAN_FILES["apps/a/gone.yaml"] },
      { children },
    );
    agent.repository("db").error = new SourceError("unreachable", "no route");
    await agent.push({
      ...declareChild("db", { namespace: "b", source }),
      ...ORPHAN_REMOVAL,
      "apps/b/gone.yaml": null,
    });
    expect(ownerOf(agent, "a/gone")).toBeUndefined();
    expect(codesOf(agent.statusOf("b")?.orphans[0]?.why)).toBe("MayBeMoving(db, UnreadableSource)");
  });
});

test.each(["infra", "a"])(
  "stack %s prunes a moved object if the destination stack drops it before the takeover",
  async (from) => {
    const path = `${FOLDER_BY_STACK[from]}/moved.yaml`;
    const agent = await runProdAndInfra({ [path]: MOVED_CONFIG_MAP });
    const db = {
      ...DB_CHILD_FILES,
      ...declareChild("db", { mode: "observe" }),
      "db/db.yaml": configMapText("db", "1"),
    };
    await agent.push({ [path]: null, ...db });
    expect(ownerOf(agent)).toBe(from);
    await agent.push({ "db/moved.yaml": null });
    expect(ownerOf(agent)).toBeUndefined();
  },
);
