import { expect, test } from "vitest";
import { resolveTree } from "../../../../src/agent/children/tree-walk.ts";
import { NO_CONTENT } from "../../../../src/agent/source/render/content.ts";
import { DeclarationCache } from "../../../../src/agent/source/render/declarations.ts";
import { preloadEmbeddedYaml } from "../../../../src/core/config/children/embedded-yaml.ts";
import { buildStackTree } from "../../../../src/core/config/children/tree.ts";
import { SecretValues } from "../../../../src/core/manifests/inputs/secret-values.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { finish } from "../../../../src/core/manifests/yaml/steps.ts";
import { invariant } from "../../../../src/core/model/base/invariant.ts";
import { Memos } from "../../../../src/core/model/base/memoize.ts";
import { countPauses } from "../../../support/manifests/steps.ts";
import { PARENT_URL, treeOf } from "../../../support/stack/stack-tree.ts";

const [PARENT] = treeOf({ children: { from: ["argocd"] } }, {}).stacks;
invariant(PARENT !== undefined, "the parent is configured");

const OPTIONS = {
  children: PARENT.children,
  path: "prod",
  defaultNamespace: "argocd",
  source: {
    readRepositoryTree: async () => expect.unreachable(),
    findFile: async () => expect.unreachable(),
    readBytes: async () => expect.unreachable(),
  },
};

function manifestsOf(apiVersion: string, kind: string, fields: object) {
  const text = ["a", "b", "c"]
    .map((name) => JSON.stringify({ apiVersion, kind, metadata: { name }, ...fields }))
    .join("\n---\n");
  const file = parseFile({ path: "prod/objects.yaml", text });
  return file.ok ? file.value.manifests : [];
}

const CONTENT = {
  ...NO_CONTENT.children,
  toolDocuments: manifestsOf("argoproj.io/v1alpha1", "Application", {
    spec: {
      destination: { name: "in-cluster", namespace: "shop" },
      source: { repoURL: PARENT_URL, path: "chart", helm: { values: "replicas: 2" } },
    },
  }),
};

const DECLARATIONS = {
  ...finish(new DeclarationCache().read(CONTENT, OPTIONS, new SecretValues([]))),
  isComplete: true,
  argoObjects: [
    {
      type: "settings" as const,
      id: { group: "", kind: "ConfigMap", namespace: "argocd", name: "argocd-cm" },
      where: "",
      data: { "resource.exclusions": "- kinds: [Secret]" },
    },
  ],
};

const INPUT = { configured: [PARENT], agentNamespace: "agents" };

test("reading declarations and ConfigMaps pauses after each new one, and after no known one", () => {
  const cache = new DeclarationCache();
  const files = [manifestsOf("v1", "ConfigMap", { data: { a: "b" } })];
  function count(): readonly number[] {
    return [
      countPauses(cache.read(CONTENT, OPTIONS, new SecretValues([]))).pauses,
      countPauses(cache.readDataObjects(files, OPTIONS)).pauses,
    ];
  }
  expect(count()).toEqual([3, 3]);
  expect(count()).toEqual([0, 0]);
});

test("the preload pauses between objects, and reads what a build of the tree reads", () => {
  expect(countPauses(preloadEmbeddedYaml(DECLARATIONS, new Memos())).pauses).toBeGreaterThan(3);
  const memos = new Memos();
  buildStackTree({
    ...INPUT,
    memos,
    declarationsOf: ({ parent }) => (parent ? undefined : DECLARATIONS),
  });
  expect(countPauses(preloadEmbeddedYaml(DECLARATIONS, memos)).pauses).toBe(0);
});

test("a walk of the tree preloads a parent's YAML before it builds the children", async () => {
  const memos = new Memos();
  const pauses: number[] = [];
  let isRead = false;
  function liveArgoOf(): undefined {
    if (isRead) pauses.push(countPauses(preloadEmbeddedYaml(DECLARATIONS, memos)).pauses);
  }
  const tree = await resolveTree({ ...INPUT, memos, liveArgoOf }, async ({ parent }) => {
    isRead = true;
    return parent ? undefined : DECLARATIONS;
  });
  expect(tree.children.get("prod")?.declarations.map(({ spec }) => spec)).toMatchObject(
    Array.from({ length: 3 }, () => ({ helm: { values: { replicas: 2 } } })),
  );
  expect(pauses[0]).toBe(0);
});
