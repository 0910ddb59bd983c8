import { expect, test } from "vitest";
import { resolveTree } from "../../../../src/agent/children/tree-walk.ts";
import { NO_CONTENT } from "../../../../src/agent/source/render/content.ts";
import { DeclarationCache } from "../../../../src/agent/source/render/declarations.ts";
import { SecretValues } from "../../../../src/core/manifests/inputs/secret-values.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { invariant } from "../../../../src/core/model/base/invariant.ts";
import { Memos } from "../../../../src/core/model/base/memoize.ts";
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
  ...(await new DeclarationCache().read(CONTENT, OPTIONS, new SecretValues([]))),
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

/** Notes the functions that had to run in `call`, because their result was not preloaded. */
class WatchedMemos extends Memos {
  readonly #preloaded = new Set<object>();
  readonly missed: string[] = [];

  override async preload(...input: Parameters<Memos["preload"]>): Promise<void> {
    await super.preload(...input);
    this.#preloaded.add(input[1]);
  }

  override call(compute: (subject: object) => unknown, subject: object, ...rest: []) {
    if (!this.#preloaded.has(subject)) this.missed.push(compute.name);
    return super.call(compute, subject, ...rest);
  }
}

test("a walk of the tree preloads a parent's YAML before it builds the children", async () => {
  const memos = new WatchedMemos();
  const tree = await resolveTree({ ...INPUT, memos }, async ({ parent }) =>
    parent ? undefined : DECLARATIONS,
  );
  expect(tree.children.get("prod")?.declarations.map(({ spec }) => spec)).toMatchObject(
    Array.from({ length: 3 }, () => ({ helm: { values: { replicas: 2 } } })),
  );
  expect(memos.missed).not.toContain("readHelmValues");
  expect(memos.missed).not.toContain("readSettings");
});
