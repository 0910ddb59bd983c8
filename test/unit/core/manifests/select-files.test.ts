import { describe, expect, test } from "vitest";
import { isTextNeeded, selectFiles } from "../../../../src/core/manifests/files/selection.ts";
import { folderOf, type TreeEntry } from "../../../../src/core/manifests/files/source-tree.ts";

/**
 * Builds a tree with one entry for each line: `path` or `path: text` for a file, `path -> target`
 * for a symlink, and `path @` for a submodule.
 */
function treeOf(lines: readonly string[]): {
  readonly entries: readonly TreeEntry[];
  readonly texts: ReadonlyMap<string, string>;
} {
  const parsed = lines.map((line) => {
    const [, path = "", separator = "", text = ""] =
      /^(.*?)(?:( -> |: | @)(.*))?$/s.exec(line) ?? [];
    return { path, separator, text };
  });
  const kinds = new Map<string, TreeEntry["kind"]>([
    [" -> ", "symlink"],
    [" @", "submodule"],
  ]);
  return {
    entries: parsed.map(({ path, separator }) => ({
      path,
      kind: kinds.get(separator) ?? "file",
      oid: path,
    })),
    texts: new Map(parsed.map(({ path, text }) => [path, text])),
  };
}

/**
 * Formats the selection, joined by `|`: `path`, `link = target`, `build <folder>`, `chart <folder>`
 * or `unread <path>: <reason>`. If there are errors, it formats only those.
 */
function selectAndFormat(
  lines: readonly string[],
  options: { readonly path?: string; readonly reportsPath?: string } = {},
): string {
  const { entries, texts } = treeOf(lines);
  const pathsWithText = new Set(entries.filter(isTextNeeded).map(({ path }) => path));
  const selected = selectFiles(entries, {
    markers: ["kustomization.yaml", "kustomization.yml", "Kustomization", "Chart.yaml"],
    path: ".",
    reportsPath: "drift-reports",
    ...options,
    textOf: (path) => (pathsWithText.has(path) ? texts.get(path) : undefined),
  });
  if (selected.problems.length > 0) {
    return selected.problems.map(({ where, what }) => `${where}: ${what}`).join(" | ");
  }
  const { plain, builds, unread } = selected;
  return [
    ...plain.map(({ path, entry }) => (entry.path === path ? path : `${path} = ${entry.path}`)),
    ...builds.map(
      ({ path }) => `${path.endsWith("Chart.yaml") ? "chart" : "build"} ${folderOf(path)}`,
    ),
    ...unread.map(({ where, fault }) => `unread ${where}: ${fault}`),
  ].join(" | ");
}

const UNREFERENCED_REASON = "the kustomization in a parent folder does not refer to this one";

describe("selectFiles, plain files", () => {
  test.each([
    {
      title: "selects files by extension",
      lines: ["b.yaml", "a.yml", "c.json", "d.txt", "README.md", "yaml"],
      expected: "a.yml | b.yaml | c.json",
    },
    {
      title: "selects only files under the path",
      lines: ["a/x.yaml", "ab/x.yaml", "x.yaml"],
      options: { path: "a" },
      expected: "a/x.yaml",
    },
    {
      title: "normalizes the path",
      lines: ["a/b/x.yaml", "x.yaml"],
      options: { path: "./a//b/" },
      expected: "a/b/x.yaml",
    },
    {
      title: "skips the report folder",
      lines: ["drift-reports/c/s.json", "drift-reports2/x.json"],
      expected: "drift-reports2/x.json",
    },
    {
      title: "skips a nested report folder",
      lines: ["a/r/s.json", "a/x.json"],
      options: { reportsPath: "a/r" },
      expected: "a/x.json",
    },
    {
      title: "a submodule is reported",
      lines: ["sub @", "x.yaml"],
      expected: "x.yaml | unread sub: a Git submodule needs source.submodules",
    },
    {
      title: "a submodule outside the path is not reported",
      lines: ["sub @", "a/x.yaml"],
      options: { path: "a" },
      expected: "a/x.yaml",
    },
    { title: "selects nothing if there is no manifest", lines: ["README.md"], expected: "" },
  ])("$title", ({ lines, options, expected }) => {
    expect(selectAndFormat(lines, options)).toBe(expected);
  });
});

describe("selectFiles, .lockstepignore", () => {
  test.each([
    [
      "a name anywhere",
      [".lockstepignore: values.yaml", "values.yaml", "a/values.yaml", "x.yaml"],
      "x.yaml",
    ],
    [
      "a folder",
      [".lockstepignore: /charts/\n# c\n", "charts/a/x.yaml", "b/charts/x.yaml"],
      "b/charts/x.yaml",
    ],
    [
      "a `!` pattern includes a file again",
      [".lockstepignore: *.yaml\n!keep.yaml", "a.yaml", "keep.yaml"],
      "keep.yaml",
    ],
    [
      "a `!` pattern cannot include a file below an ignored folder",
      [".lockstepignore: a/\n!a/keep.yaml", "a/keep.yaml", "b.yaml"],
      "b.yaml",
    ],
    [
      "a deeper ignore file wins",
      [".lockstepignore: *.json", "a/.lockstepignore: !x.json", "a/x.json", "b/x.json"],
      "a/x.json",
    ],
    [
      "a deeper `!` pattern for a folder includes only the files that it names too",
      [
        ".lockstepignore: gen/",
        "a/.lockstepignore: !gen/\n!x.yaml",
        "a/gen/x.yaml",
        "a/gen/y.yaml",
      ],
      "a/gen/x.yaml",
    ],
    [
      "an ignore file inside an ignored folder has no effect",
      [".lockstepignore: a/", "a/.lockstepignore: !x.yaml", "a/x.yaml", "b.yaml"],
      "b.yaml",
    ],
    [
      "a deeper ignore file applies only to its folder",
      ["a/.lockstepignore: /x.yaml", "a/x.yaml", "a/b/x.yaml", "x.yaml"],
      "a/b/x.yaml | x.yaml",
    ],
    ["patterns are case-sensitive", [".lockstepignore: A.yaml", "a.yaml"], "a.yaml"],
    ["a submodule", [".lockstepignore: sub", "sub @", "x.yaml"], "x.yaml"],
    [
      "an ignored kustomization",
      [".lockstepignore: kustomization.yaml", "kustomization.yaml: {}", "x.yaml"],
      "x.yaml",
    ],
  ])("%s", (_, lines, expected) => {
    expect(selectAndFormat(lines)).toBe(expected);
  });
});

describe("selectFiles, symlinks", () => {
  test.each([
    ["to a file", ["a.yaml -> b/c.txt", "b/c.txt"], "a.yaml = b/c.txt"],
    ["to a link to a file", ["a.yaml -> b.yaml", "b.yaml -> c", "c"], "a.yaml = c | b.yaml = c"],
    ["upwards inside the repository", ["a/b.yaml -> ../c.txt", "c.txt"], "a/b.yaml = c.txt"],
    [
      "out of the repository",
      ["a/b.yaml -> ../../c"],
      "a/b.yaml: the symlink leaves the repository",
    ],
    [
      "out of the repository, with any file name",
      ["link -> /etc"],
      "link: the symlink leaves the repository",
    ],
    [
      "out of the repository on a second hop",
      ["a.yaml -> b", "b -> ../x"],
      "a.yaml: the symlink leaves the repository | b: the symlink leaves the repository",
    ],
    ["to a missing file", ["a.yaml -> b"], "a.yaml: the symlink is broken"],
    ["to itself", ["a.yaml -> a.yaml"], "a.yaml: the symlink is broken"],
    ["to a folder of the stack reads its files once", ["link -> dir", "dir/x.yaml"], "dir/x.yaml"],
    [
      "an ignored one may lead anywhere",
      [".lockstepignore: link", "link -> /etc", "x.yaml"],
      "x.yaml",
    ],
  ])("%s", (_, lines, expected) => {
    expect(selectAndFormat(lines)).toBe(expected);
  });
});

describe("selectFiles, kustomizations", () => {
  test.each([
    [
      "its folder is built, its files are not read",
      ["a/kustomization.yaml: {}", "a/x.yaml", "a/b/y.yaml", "z.yaml"],
      "z.yaml | build a",
    ],
    [
      "all three file names are recognized",
      ["a/kustomization.yaml: {}", "b/kustomization.yml: {}", "c/Kustomization: {}"],
      "build a | build b | build c",
    ],
    ["a kustomization in the root is built", ["kustomization.yaml: {}", "a/x.yaml"], "build ."],
    [
      "a base is not built on its own",
      ["base/kustomization.yaml: {}", "prod/kustomization.yaml: {resources: [../base]}"],
      "build prod",
    ],
    [
      "an indirect base is not built on its own",
      [
        "a/kustomization.yaml: {}",
        "b/kustomization.yaml: {bases: [../a/]}",
        "c/kustomization.yaml: {components: [./../b]}",
      ],
      "build c",
    ],
    [
      "a referenced subfolder is not built on its own",
      ["kustomization.yaml: {resources: [a]}", "a/kustomization.yaml: {}"],
      "build .",
    ],
    [
      "an unreferenced subfolder is reported",
      ["kustomization.yaml: {resources: [x.yaml]}", "a/kustomization.yaml: {}"],
      `build . | unread a: ${UNREFERENCED_REASON}`,
    ],
    [
      "a base of an unused kustomization is still built",
      [
        "a/kustomization.yaml: {}",
        "a/off/kustomization.yaml: {resources: [../../b]}",
        "b/kustomization.yaml: {}",
      ],
      `build a | build b | unread a/off: ${UNREFERENCED_REASON}`,
    ],
    [
      "overlays below their base are built",
      [
        "kustomization.yaml: {}",
        "o/p/kustomization.yaml: {resources: [../..]}",
        "o/q/kustomization.yaml: {resources: [../../]}",
      ],
      "build o/p | build o/q",
    ],
    [
      "a cycle is built, so that kustomize reports it",
      ["a/kustomization.yaml: {resources: [../b]}", "b/kustomization.yaml: {resources: [../a]}"],
      "build a | build b",
    ],
    [
      "a kustomization that refers to itself is built",
      ["a/kustomization.yaml: {resources: [.]}"],
      "build a",
    ],
    [
      "invalid YAML is built, so that kustomize reports it",
      ["a/kustomization.yaml: {{ x"],
      "build a",
    ],
    [
      "external, remote and invalid references are left to kustomize",
      ["a/kustomization.yaml: {resources: [../../x, 'https://example.com//x', 7]}"],
      "build a",
    ],
    ["files in its subfolders are not read", ["kustomization.yaml: {}", "a/x.yaml"], "build ."],
  ])("%s", (_, lines, expected) => {
    expect(selectAndFormat(lines)).toBe(expected);
  });

  test("a kustomization in a parent folder does not hide the files at the stack's path", () => {
    expect(selectAndFormat(["kustomization.yaml: {}", "a/x.yaml"], { path: "a" })).toBe("a/x.yaml");
  });
});

test.each([
  ["a linked folder", ["prod/c -> ../common", "common/x.yaml", "other/y.yaml"], "common/x.yaml"],
  ["a linked kustomization", ["prod/c -> ../c", "c/kustomization.yaml: {}"], "build c"],
  ["a path that is a link", ["prod -> v2", "v1/x.yaml", "v2/x.yaml"], "v2/x.yaml"],
  [
    "folders that link to each other",
    ["prod/a -> ../a", "a/b -> ../b", "b/a -> ../a", "b/x.yaml"],
    "b/x.yaml",
  ],
  [
    "a link through a link",
    ["prod/x.yaml -> ../l/../x", "l -> a/b", "a/b/y", "a/x"],
    "prod/x.yaml = a/x",
  ],
  [
    "an ignored file in a linked folder",
    ["prod/.lockstepignore: /l/x.yaml", "prod/l -> ../c", "c/x.yaml", "c/y.yaml"],
    "c/y.yaml",
  ],
  ["an ignore file above the path", [".lockstepignore: prod/", "prod/x.yaml"], "prod/x.yaml"],
  [
    "a link in a kustomization",
    ["prod/kustomization.yaml: {}", "prod/l -> ../c", "c/x.yaml"],
    "build prod",
  ],
  [
    "a link to a parent",
    ["prod/up -> ..", "staging/x.yaml"],
    expect.stringMatching(/^unread prod.up: .*parent/),
  ],
  [
    "a chart and its subchart",
    ["prod/Chart.yaml", "prod/charts/a/Chart.yaml", "prod/values.yaml"],
    "chart prod",
  ],
  [
    "a chart beside a kustomization",
    ["prod/Chart.yaml", "prod/kustomization.yaml: {}"],
    "build prod",
  ],
  [
    "a folder of transformers",
    ["prod/kustomization.yaml: {transformers: [t]}", "prod/t/kustomization.yaml: {}"],
    "build prod",
  ],
])("selects the right files for a stack at prod with %s", (_, lines, expected) => {
  expect(selectAndFormat(lines, { path: "prod" })).toEqual(expected);
});

test.each([
  ["a/install.yaml", "a/install.yaml"],
  ["a/install", "a/install"],
  ["a/kustomization.yaml", "build a"],
  ["a/missing.yaml", "a/missing.yaml: no such file or folder in the repository"],
])("source.path names the file %s", (path, expected) => {
  expect(
    selectAndFormat(["a/kustomization.yaml: {}", "a/install.yaml", "a/install"], { path }),
  ).toBe(expected);
});

test("more than 50,000 files are rejected", () => {
  const lines = Array.from({ length: 50_001 }, (_, index) => `${String(index)}.yaml`);
  expect(selectAndFormat(lines)).toBe(".: the stack has 50001 files");
  expect(selectAndFormat(lines.slice(1))).toContain("1.yaml | ");
});
