import { describe, expect, test } from "vitest";
import { isInRange } from "../../../../src/core/model/versions/range.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const DB = { name: "db", version: "1.0.0", repository: "file://../db" };
const LIB = { name: "lib", version: "1.0.0", repository: "file://../lib" };
const LIST_FILES = "{{ range $path, $_ := .Files }}{{ $path }} {{ end }}";
const FILE_NAMES = ["a.json", "b.txt", "ci", "x/ci/c.txt", "x/b.txt", "y/b.txt", "[z].md", "é.md"];

function app(...dependencies: readonly object[]): Files {
  return chart("app", "app", { dependencies });
}

/** Files for `.helmignore` to match, and a template that lists those that are left. */
function listedFiles(folder: string): Files {
  return {
    ...Object.fromEntries(FILE_NAMES.map((name) => [`${folder}/${name}`, "x"])),
    [`${folder}/templates/files.yaml`]: configMap("{{ .Chart.Name }}", `"${LIST_FILES}"`),
  };
}

const HELMS = sampleRows(["helm", "helm3"] as const, (each) => each === "helm");

describe.each(HELMS)("with %s", (helm) => {
  test.each<[string, Files]>([
    [
      "each .helmignore applies to its own chart only, with Helm's syntax",
      {
        ...app(DB),
        ...chart("db", "db", { dependencies: [LIB] }),
        ...chart("lib", "lib"),
        ...listedFiles("app"),
        ...listedFiles("db"),
        ...listedFiles("lib"),
        "app/.helmignore": "\uFEFF*.json\r\n  map.yaml \n# b.txt\nci/\n",
        "db/.helmignore": "/b.txt\ny/*\n\\[z].md\n",
        "db/templates/.draft.yaml": "{{ broken",
        "lib/.helmignore": "[!a].json\n[^a-z].md\n*/b.???\n",
      },
    ],
    [
      "a negated .helmignore rule keeps only the files that it matches",
      { ...app(DB), ...chart("db", "db"), ...listedFiles("db"), "db/.helmignore": "!*[ls]\n" },
    ],
    [
      "templates can read a .helmignore that matches nothing in a dependency",
      {
        ...app(DB),
        ...chart("db", "db"),
        "app/.helmignore": "*.bak",
        "app/templates/a.yaml": configMap("a", '{{ .Files.Get ".helmignore" | quote }}'),
      },
    ],
    [
      "two versions of one chart are rendered separately",
      {
        ...app(
          { ...DB, alias: "a" },
          { ...DB, alias: "next", version: "2.x", repository: "file://../next" },
          { ...DB, alias: "b" },
        ),
        ...chart("db", "db"),
        ...chart("next", "db", { version: "2.0.0" }),
        "next/values.yaml": "greeting: next",
      },
    ],
  ])("matches helm dependency build and helm template: %s", async (_, files) => {
    const folder = await folderWith(files);
    await runTool(helm, "dependency build db", folder);
    await runTool(helm, "dependency build app", folder);
    const objects = objectsOf(await runTool(helm, "template shop app -n store", folder));
    const rendered = await renderOnce(files, { variables: { PATH: pathWith(helm) } });
    expect(rendered.errors).toEqual([]);
    expect(rendered.objects).toEqual(objects);
  });

  test("reads version ranges as Helm does", async () => {
    const versions = "0.1.5 0.2.0 1 1.0 v1.0.0 1.0.0+b 1.1.0 1.1.0-rc.1 1.2.3 2.0.0-a 2.0.0".split(
      " ",
    );
    const ranges = [
      ..."1.0.0 v1.0.0 =1.1 1 1.x * ^1.0.0 ^0.1 ~1.1 ~>1.0 >1 >1.0 <=1.1 <2 =>1.1 =<1.0.0".split(
        " ",
      ),
      ..."!=1.1.0 !=1.x 1.1.0-rc.1 ^1.0.0-0 ~1.1.0-0 >=1.1-0 >=1-0 1.x.x-0 >0.0.0-0".split(" "),
      ">= 1.0.0, < 2.0.0",
      ">=1.0.0-0 <2.0.0",
      ">=1.0.0 !=1.1.0",
      "1.0 - 1.2",
      "0.1.x || >=2.0.0-0",
    ];
    const pairs = ranges.flatMap((range) => versions.map((version) => [range, version] as const));
    const lines = pairs.map(
      ([range, version]) => `"${version} in ${range}": {{ semverCompare "${range}" "${version}" }}`,
    );
    const folder = await folderWith({ ...app(), "app/templates/map.yaml": lines.join("\n") });
    const lockstepResults = pairs.map(([range, version]) => [
      `${version} in ${range}`,
      isInRange(version, range),
    ]);
    expect([Object.fromEntries(lockstepResults)]).toEqual(
      objectsOf(await runTool(helm, "template app", folder)),
    );
  });
});

test.each<[string, Files]>([
  [
    "app/Chart.yaml:5: file://../db has db 1.1.0, not db 1.0.0",
    { ...app({ ...DB, alias: "web" }), ...chart("db", "db", { version: "1.1.0" }) },
  ],
  [
    "app/Chart.yaml:5: file://../db has db 1.1.0-rc.1, not db ^1.0.0",
    { ...app({ ...DB, version: "^1.0.0" }), ...chart("db", "db", { version: "1.1.0-rc.1" }) },
  ],
  [
    "db/Chart.yaml:5: file://../lib has lib 1.0.0, not lib 2.0.0",
    {
      ...app(DB),
      ...chart("db", "db", {
        dependencies: [{ ...LIB, version: "2.0.0" }],
      }),
      ...chart("lib", "lib"),
    },
  ],
  [
    "app/Chart.yaml:5: file://../db has store 1.0.0, not db 1.0.0",
    { ...app(DB), ...chart("db", "store") },
  ],
  [
    'app/Chart.yaml:5: dependency db has an alias, but its version "" is invalid',
    { ...app({ ...DB, alias: "web", version: undefined }), ...chart("db", "db") },
  ],
  [
    "app/Chart.yaml:5: the copy of db in charts/ does not have version 2.0.0",
    { ...app({ name: "db", version: "2.0.0", alias: "web" }), ...chart("app/charts/db", "db") },
  ],
  [
    "app/Chart.yaml:5: db and copy both have db 1.0.0",
    {
      ...app(DB, { ...DB, alias: "web", repository: "file://../copy" }),
      ...chart("db", "db"),
      ...chart("copy", "db"),
    },
  ],
  [
    'db/.helmignore:2: invalid pattern "**/a"',
    { ...app(DB), ...chart("db", "db"), "db/.helmignore": "a\n**/a" },
  ],
])("rejects a dependency with %s", async (error, files) => {
  expect((await renderOnce(files)).errors).toEqual([error]);
});

test("accepts a missing or mismatched dependency version if there is no alias, because Helm then renders the chart anyway", async () => {
  const { errors, objects } = await renderOnce({
    ...app(
      { ...DB, version: undefined },
      { name: "old", version: "2.0.0" },
      { name: "early", version: "1.x", repository: "@stable" },
    ),
    ...chart("db", "db"),
    ...chart("app/charts/old", "old"),
    ...chart("app/charts/early", "early", { version: "1.1.0-rc.1" }),
  });
  expect(errors).toEqual([]);
  expect(objects).toHaveLength(4);
});

const STALE = { name: "old", version: "2.0.0", repository: "https://charts.example" };

test.each([
  ["HelmRelease", [STALE], true],
  ["Application", [STALE], true],
  ["Application", [{ ...STALE, alias: "web" }], false],
  ["Application", [STALE, DB], false],
])(
  "a %s with the dependencies %j renders a copy of another version: %s",
  async (declaredBy, dependencies, isRendered) => {
    const files = {
      ...app(...dependencies),
      ...chart("app/charts/old", "old"),
      ...chart("db", "db"),
    };
    const { errors, objects } = await renderOnce(files, { isChild: true, declaredBy });
    expect(objects).toHaveLength(isRendered ? 2 : 0);
    expect(errors.join("\n")).toMatch(isRendered ? /^$/ : /does not have version 2.0.0$/);
  },
);
