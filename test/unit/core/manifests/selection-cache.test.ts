import { expect, test } from "vitest";
import { selectFiles } from "../../../../src/core/manifests/files/selection.ts";
import { SelectionCache } from "../../../../src/core/manifests/files/selection-cache.ts";
import type { TreeEntry } from "../../../../src/core/manifests/files/source-tree.ts";
import { finish } from "../../../../src/core/manifests/yaml/steps.ts";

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

function inputsOf(tree: Tree, settings = {}): Parameters<typeof selectFiles> {
  return [
    Object.entries(tree).map(([path, [kind, oid]]) => ({ path, kind, oid })),
    {
      markers: ["Chart.yaml"],
      path: ".",
      reportsPath: ".",
      textOf: (path) => tree[path][1],
      ...settings,
    },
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
])("after a change of %s, the selection equals a new one", (_, edit, settings, isReused) => {
  const cache = new SelectionCache();
  const before = finish(cache.select(...inputsOf(TREE)));
  const inputs = inputsOf({ ...TREE, ...edit }, settings);
  const after = finish(cache.select(...inputs));
  expect(after).toEqual(finish(selectFiles(...inputs)));
  expect(after).not.toEqual(before);
  expect(after.plain.includes(before.plain[1])).toBe(isReused);
});
