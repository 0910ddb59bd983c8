import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import type { FakeEntry } from "../support/agent/fake-source.ts";
import { configMapText, openFakeStack } from "../support/agent/fake-stack.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

type Tree = Readonly<Record<string, FakeEntry>>;

const OBJECT = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "data" },
  data: { x: "1" },
};
const YAML = stringify(OBJECT);

// File contents that hold, or could hold, the manifest of `OBJECT`.
const fileContent = fc.oneof(
  fc
    .tuple(
      fc.constantFrom<unknown>(OBJECT, [OBJECT], { items: [OBJECT] }, { a: { b: OBJECT } }, YAML),
      fc.boolean(),
    )
    .map(([value, isJson]) => (isJson ? JSON.stringify(value) : stringify(value))),
  fc.constantFrom(
    `# grüß\n${YAML}`,
    `{{ if .on }}\n${YAML}{{ end }}\n`,
    `${configMapText("beside", "1")}---\n${stringify({ wrapped: OBJECT })}`,
    `local a = ${JSON.stringify(OBJECT)}; a`,
    "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nconfigMapGenerator: [{name: data}]\n",
    "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n",
    "-----BEGIN AGE ENCRYPTED FILE-----\nAAAA\n",
  ),
);
const encoding = fc.constantFrom<(text: string) => Buffer>(
  (text) => Buffer.from(text),
  (text) => Buffer.from(text, "latin1"),
  (text) => Buffer.from(text, "utf16le"),
  (text) => Buffer.from(`\uFEFF${text}`, "utf16le"),
  (text) => Buffer.from(`\uFEFF${text}`, "utf16le").swap16(),
  (text) => gzipSync(text),
);
const extension = fc.oneof(
  fc.mixedCase(fc.constantFrom(".yaml", ".yml", ".json")),
  fc.constantFrom("", ".txt", ".yaml.j2", ".yaml.bak", ".jsonnet", ".tgz"),
  fc.stringMatching(/^\.q[a-z]{1,5}$/),
);
/**
 * Ways to put a file in the repository. `store/` is ignored, so only a symlink brings its files
 * into the stack.
 */
const placement = fc.constantFrom<(name: string, bytes: Buffer) => Tree>(
  (name, bytes) => ({ [name]: bytes }),
  (name, bytes) => ({ [`.hidden/a/${name}`]: bytes }),
  (name, bytes) => ({ [name]: { symlink: "store/blob" }, "store/blob": bytes }),
  (name, bytes) => ({ moved: { symlink: "store/a" }, [`store/a/${name}`]: bytes }),
  (name) => ({ [name]: { symlink: "store/missing" } }),
  (name) => ({ [name]: { symlink: "store/sub/a" }, "store/sub": { submodule: "1" } }),
  () => ({ moved: { submodule: "1" } }),
  () => ({ "moved.jsonnet": "k.configMap.new('data')" }),
);
/** The files that replace `data.yaml` when its manifest is moved, encoded or wrapped in some way. */
const movedManifest = fc
  .tuple(fileContent, fc.constantFrom("\n", "\r\n", "\r"), encoding, extension, placement)
  .map(([content, lineEnding, encode, suffix, placeFile]) =>
    placeFile(`moved${suffix}`, encode(content.replaceAll("\n", lineEnding))),
  );

const UNRELATED_FILES: Tree = {
  "kept.yaml": configMapText("kept", "1"),
  "README.md": `# Example\n\n${YAML}`,
  LICENSE: "Permission is granted.\n",
  Makefile: "all:\n\tkubectl apply -f .\n",
  ".gitignore": "*.tmp\n",
  ".github/workflows/ci.yml": "on: push\njobs: {}\n",
  "renovate.json": "{}",
  "values.yaml": "target: {apiVersion: apps/v1, kind: Deployment, name: web}\n",
  "old.yaml": YAML.replaceAll(/^/gm, "# "),
  "hack/setup": `#!/bin/sh\nkubectl apply -f - <<EOF\n${YAML}EOF\n`,
  "docs/logo.png": Buffer.from([0x89, 0x50, 0, 0]),
  "empty/.gitkeep": "",
};

/**
 * Applies the object from a plain manifest, then runs passes on a commit that has `tree` in place
 * of that manifest.
 */
async function syncWithMovedManifest(
  tree: Tree,
): Promise<{ isLive: boolean; isStillInGit: boolean; reasons: string }> {
  const { reconciler, source, cluster } = openFakeStack();
  cluster.namespaces.add("shop");
  for (const files of [{ "data.yaml": YAML }, tree, tree]) {
    source.commit({ ...UNRELATED_FILES, ".lockstepignore": "store/", ...files });
    await reconciler.source.fetch();
    await reconciler.pass();
  }
  const { orphans, problems } = reconciler.status;
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: "data" };
  return {
    isLive: (await cluster.read({ id, apiVersion: "v1" })).kind === "present",
    isStillInGit: orphans.length === 0 && problems.length === 0,
    reasons: JSON.stringify([orphans, problems]),
  };
}

test("a moved manifest is either read or named in a problem or orphan reason, and its object is never pruned", async () => {
  await fc.assert(
    fc.property(movedManifest, async (tree) => {
      const { isLive, isStillInGit, reasons } = await syncWithMovedManifest(tree);
      expect(isLive).toBe(true);
      expect(isStillInGit || reasons.includes("moved")).toBe(true);
    }),
    { ...propertyRuns(250, { sample: 60 }), seed: 1 },
  );
});

test("a moved manifest's object is pruned once .lockstepignore lists its new location", async () => {
  await fc.assert(
    fc.property(movedManifest, async (tree) => {
      const outcome = await syncWithMovedManifest({ ...tree, ".lockstepignore": "store/\nmoved*" });
      expect(outcome.isLive).toBe(false);
    }),
    { ...propertyRuns(30), seed: 1 },
  );
});
