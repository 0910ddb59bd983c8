import { expect, test } from "vitest";
import { SelectionCache } from "../../../../src/agent/source/render/selection-cache.ts";
import { selectFromTexts } from "../../../../src/core/manifests/files/argocd-directory.ts";
import type { TreeEntry } from "../../../../src/core/manifests/files/source-tree.ts";

/** By path: the kind, and the text, which is also the object id. */
type Tree = Readonly<Record<string, readonly [TreeEntry["kind"], string]>>;

const TREE: Tree = {
  ...Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`${index}.yaml`, ["file", ""]])),
  ".argocd-source.yaml": ["file", ""],
  ".lockstepignore": ["file", "1.yaml"],
  "chart/Chart.yaml": ["file", ""],
  "link.yaml": ["symlink", "2.yaml"],
  "main.cue": ["file", ""],
};

function inputsOf(tree: Tree, settings = {}): Parameters<typeof selectFromTexts> {
  return [
    Object.entries(tree).map(([path, [kind, oid]]) => ({ path, kind, oid })),
    new Map(Object.entries(tree).map(([path, [, text]]) => [path, text])),
    { markers: ["Chart.yaml"], path: ".", reportsPath: ".", ...settings },
    undefined,
  ];
}

test.each<[string, Tree, object, boolean]>([
  ["a manifest that a link points to", { "2.yaml": ["file", "new"] }, {}, true],
  ["a chart", { "chart/Chart.yaml": ["file", "new"] }, {}, true],
  ["an override file", { ".argocd-source.yaml": ["file", "new"] }, {}, true],
  ["a file that no renderer reads", { "main.cue": ["file", "new"] }, {}, true],
  ["an ignore file", { ".lockstepignore": ["file", "3.yaml"] }, {}, false],
  ["a link", { "link.yaml": ["symlink", "3.yaml"] }, {}, false],
  ["the kind of an entry", { "3.yaml": ["submodule", ""] }, {}, false],
  ["the list of files", { "new.yaml": ["file", ""] }, {}, false],
  ["the children's paths", {}, { childPaths: new Set(["3.yaml"]) }, false],
])("after a change of %s, the selection equals a new one", async (_, edit, settings, isReused) => {
  const cache = new SelectionCache();
  const before = await cache.select(...inputsOf(TREE));
  const inputs = inputsOf({ ...TREE, ...edit }, settings);
  const after = await cache.select(...inputs);
  expect(after).toEqual(selectFromTexts(...inputs));
  expect(after).not.toEqual(before);
  expect(after.plain.includes(before.plain[1])).toBe(isReused);
});
