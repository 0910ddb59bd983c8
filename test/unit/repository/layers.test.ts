import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, test } from "vitest";

/** Which layer may import which. `main.ts` and `worker.ts` wire them together. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  core: [],
  ports: ["core"],
  workers: ["core"],
  adapters: ["core", "ports", "workers"],
  agent: ["core", "ports", "workers"],
  cli: ["core", "ports", "agent"],
  web: ["core", "ports", "agent"],
  simulator: ["core"],
  demo: ["core", "ports", "agent", "cli"],
};

/** The top-level folders of core, from the bottom. Each may import only those before it. */
const SUBJECTS = [
  "model",
  "catalogue",
  "manifests",
  "drift",
  "rollout",
  "state",
  "config",
  "compat",
  "children",
  "init",
  "changes",
  "revisions",
  "target",
  "plan",
  "report",
  "edits",
  "release",
  "waits",
  "notifications",
  "switch",
];

/**
 * The parts of core that the simulator may import: types and syntax only, so that it shares no bugs
 * with the planner.
 */
const CORE_FOLDERS_FOR_SIMULATOR = [
  "core/model",
  "core/manifests/yaml",
  "core/drift/ownership/fields",
];

/** Which folder of the simulator may import which. `root` stands for the files that wire them together. */
const SIMULATOR_PARTS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  store: ["base"],
  schema: ["base"],
  ownership: ["base", "schema"],
  tables: ["base", "schema"],
  kinds: ["base", "store", "schema", "tables"],
  requests: ["base", "store", "schema", "ownership", "tables", "kinds"],
  api: ["base", "store", "schema", "tables", "kinds", "requests"],
  controllers: ["base", "store", "kinds", "requests"],
  root: ["base", "store", "kinds", "requests", "api", "controllers"],
};

/** The npm packages that core may import. None does I/O. */
const CORE_LIBRARIES = [
  "yaml",
  "js-yaml",
  "semver",
  "dequal",
  "zod",
  "re2js",
  "fast-json-patch",
  "diff",
  "node-diff3",
  "@marcbachmann/cel-js",
  "@noble/hashes/legacy.js",
  "@noble/hashes/sha2.js",
  "@noble/hashes/sha3.js",
  "@noble/hashes/utils.js",
];

/** The allowed module-level memoization caches. A new cache belongs in the object that uses it. */
const MODULE_MEMOS = [
  // All stacks share it, because each TLS context holds a copy of the root certificates.
  "adapters/http/connections.ts: secureContextFor",
  // Many stacks use the same chart.
  "adapters/render/build/archive.ts: unpackedCharts",
  // A HelmRelease restarts with new renderers for each change of its values.
  "adapters/render/helm/crds.ts: apisByFile",
  "core/state/status/status-predicates.ts: withoutReady",
  "core/state/wording/objects.ts: findKinds",
  "core/drift/ownership/fields/manager-entry.ts: readManagerEntries",
  "core/drift/ownership/fields/path.ts: parseItemElementCached",
  // The graph, its reuse and the judgement of releases search the same settings.
  "core/rollout/graph/calls/addresses.ts: listByKey",
  "core/rollout/graph/calls/setting-name.ts: readSettingName",
  // All visitors share these, so that ten open graphs cost little more than one.
  "web/graph/layout.ts: layouts",
  "web/graph/view.ts: foldOnce",
  "web/graph/view.ts: narrowOnce",
  "web/views/object-graph.ts: indexObjects",
  "web/views/stack-graph.ts: appearanceOf",
  "web/views/stack-graph.ts: outlineOf",
  "web/views/stack-relations.ts: findRelations",
  "web/views/stack-relations.ts: listOutgoingEdges",
];

const ROOT = join(import.meta.dirname, "../../..");
const SRC = join(ROOT, "src");
const SIMULATOR = join(ROOT, "simulator/src");
const IMPORT_PATTERN = /^(?:import|export)\s(?:[^;"']*?\sfrom\s)?"([^"]+)"|\bimport\("([^"]+)"\)/gm;

function layerOf(file: string): string {
  if (file.startsWith(join(SIMULATOR, "demo/"))) return "demo";
  if (file.startsWith(SIMULATOR)) return "simulator";
  return relative(SRC, file).split("/")[0] ?? "";
}

function subjectOf(file: string): string {
  return relative(join(SRC, "core"), file).split("/")[0] ?? "";
}

function rankOf(file: string): number {
  return SUBJECTS.indexOf(subjectOf(file));
}

/** The top-level folder of a simulator file, or `root`. */
function partOf(file: string): string {
  const [folder = "", ...subpath] = relative(SIMULATOR, file).split("/");
  return subpath.length > 0 ? folder : "root";
}

function importsOf(file: string): string[] {
  return [...readFileSync(file, "utf8").matchAll(IMPORT_PATTERN)].map(
    ([, staticPath, dynamicPath = ""]) => staticPath ?? dynamicPath,
  );
}

function relativeImportsOf(file: string): string[] {
  return importsOf(file)
    .filter((path) => path.startsWith("."))
    .map((path) => join(dirname(file), path));
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" }).map((path) =>
    join(folder, path),
  );
}

const files = [SRC, SIMULATOR].flatMap(filesBelow).filter((path) => path.endsWith(".ts"));
const layeredFiles = files.filter(
  (path) => !["bin.ts", "main.ts", "worker.ts"].includes(relative(SRC, path)),
);

test.each(layeredFiles.map((file) => relative(SRC, file)))(
  "%s imports only from its allowed layers",
  (path) => {
    const layer = layerOf(join(SRC, path));
    const allowed = [layer, ...(MAY_IMPORT[layer] ?? [])];
    const forbiddenImports = relativeImportsOf(join(SRC, path)).filter(
      (target) => !allowed.includes(layerOf(target)),
    );
    expect(forbiddenImports.map((target) => relative(SRC, target))).toEqual([]);
  },
);

const coreFiles = files.filter((file) => layerOf(file) === "core");

test("SUBJECTS lists the folders of core", () => {
  expect([...new Set(coreFiles.map(subjectOf))].toSorted()).toEqual(SUBJECTS.toSorted());
});

test("a subject of core imports only those before it, even for types", () => {
  const upwardImports = coreFiles.flatMap((file) =>
    relativeImportsOf(file)
      .filter((target) => rankOf(target) > rankOf(file))
      .map((target) => `${relative(SRC, file)} imports ${relative(SRC, target)}`),
  );
  expect(upwardImports).toEqual([]);
});

test("ARCHITECTURE.md has the subjects in their order", () => {
  const text = readFileSync(join(ROOT, "ARCHITECTURE.md"), "utf8");
  const rows = [...text.matchAll(/^\| \[`(\w+)`\]\(src\/core\//gm)];
  expect(rows.map(([, subject]) => subject)).toEqual(SUBJECTS);
});

/**
 * Groups the files by `groupOf`, and returns each import cycle between groups as a list of imports.
 */
function findImportCycles(groupOf: (file: string) => string): string[][] {
  const imports = new Map<string, Map<string, string>>();
  for (const file of files) {
    const targets = imports.get(groupOf(file)) ?? new Map<string, string>();
    for (const target of relativeImportsOf(file)) {
      targets.set(groupOf(target), `${relative(SRC, file)} imports ${relative(SRC, target)}`);
    }
    targets.delete(groupOf(file));
    imports.set(groupOf(file), targets);
  }
  const cycles: string[][] = [];
  const visited = new Set<string>();
  function visit(group: string, path: readonly string[], importChain: readonly string[]): void {
    if (path.includes(group)) cycles.push(importChain.slice(path.indexOf(group)));
    if (visited.has(group)) return;
    visited.add(group);
    for (const [target, importText] of imports.get(group) ?? []) {
      visit(target, [...path, group], [...importChain, importText]);
    }
  }
  for (const group of imports.keys()) visit(group, [], []);
  return cycles;
}

test("there is no import cycle between folders, not even for types", () => {
  expect(findImportCycles(dirname)).toEqual([]);
});

test("there is no import cycle between files, not even for types", () => {
  expect(findImportCycles((file) => file)).toEqual([]);
});

test("--help and --version load no library but the argument parser", () => {
  const loaded = new Set([join(SRC, "bin.ts")]);
  const libraries = new Set<string>();
  for (const file of loaded) {
    for (const [statement, path] of readFileSync(file, "utf8").matchAll(IMPORT_PATTERN)) {
      if (path === undefined || statement.startsWith("import type ")) continue;
      if (path.startsWith(".")) loaded.add(join(dirname(file), path));
      else if (!path.startsWith("node:")) libraries.add(path);
    }
  }
  expect([...libraries]).toEqual(["commander"]);
});

test("no two files of src export a type under the same name", () => {
  const names = files
    .filter((file) => file.startsWith(SRC))
    .flatMap((file) => [
      ...readFileSync(file, "utf8").matchAll(/^export (?:interface|type|class) (\w+)/gm),
    ])
    .map(([, name]) => name);
  expect(names.filter((name, index) => names.indexOf(name) < index)).toEqual([]);
});

test("the core never reads the clock", () => {
  const clockReaders = files.filter(
    (file) => layerOf(file) === "core" && /\bDate(\(\)|\.now)/.test(readFileSync(file, "utf8")),
  );
  expect(clockReaders.map((file) => relative(SRC, file))).toEqual([]);
});

test("no module outside the simulator keeps a memo at module level, except those in MODULE_MEMOS", () => {
  const found = files
    .filter((file) => layerOf(file) !== "simulator")
    .flatMap((file) =>
      readFileSync(file, "utf8")
        // Split into top-level statements. In formatted code, only their first line starts with a
        // letter.
        .split(/^(?=[a-z])/m)
        .filter((statement) => /\b(memoize\w*|new Memos|new LRUCache)[(<]/.test(statement))
        .flatMap((statement) => /^(?:export )?(?:const|let) (\w+)/.exec(statement)?.[1] ?? [])
        .map((name) => `${relative(SRC, file)}: ${name}`),
    );
  expect(found.toSorted()).toEqual(MODULE_MEMOS.toSorted());
});

test("the simulator imports no decision logic from core", () => {
  const importedFolders = files
    .filter((file) => layerOf(file) === "simulator")
    .flatMap(relativeImportsOf)
    .filter((target) => layerOf(target) === "core")
    .map((target) => relative(SRC, dirname(target)));
  expect(
    [...new Set(importedFolders)].filter(
      (folder) => !CORE_FOLDERS_FOR_SIMULATOR.some((each) => `${folder}/`.startsWith(`${each}/`)),
    ),
  ).toEqual([]);
});

const simulatorFiles = files.filter((file) => layerOf(file) === "simulator");

test.each(simulatorFiles.map((file) => relative(SRC, file)))(
  "%s imports only from its allowed parts of the simulator",
  (path) => {
    const part = partOf(join(SRC, path));
    const allowed = [part, ...(SIMULATOR_PARTS[part] ?? [])];
    const forbiddenImports = relativeImportsOf(join(SRC, path)).filter(
      (target) => layerOf(target) === "simulator" && !allowed.includes(partOf(target)),
    );
    expect(forbiddenImports.map((target) => relative(SRC, target))).toEqual([]);
  },
);

test("each part of the simulator may import only parts that are listed before it", () => {
  const parts = Object.keys(SIMULATOR_PARTS);
  const upwardImports = Object.entries(SIMULATOR_PARTS).flatMap(([part, allowed]) =>
    allowed.filter((each) => !parts.slice(0, parts.indexOf(part)).includes(each)),
  );
  expect(upwardImports).toEqual([]);
});

test("the observer of the real-server tests shares no code with Lockstep", () => {
  const observer = filesBelow(join(ROOT, "test/support/sample/observer"));
  const externalImports = observer.flatMap(importsOf).filter((path) => !path.startsWith("./"));
  expect(
    [...new Set(externalImports)].filter((name) => !/^(node:|undici$|zod$)/.test(name)),
  ).toEqual([]);
});

test("the checks in test/soak/judge share no code with Lockstep or with test/soak/play", () => {
  const imports = filesBelow(join(ROOT, "test/soak/judge"))
    .filter((path) => path.endsWith(".ts"))
    .flatMap(importsOf);
  const foreignImports = imports.filter((path) => /\/(src|simulator|play|support)\//.test(path));
  expect(foreignImports).toEqual(["../../../support/real/programs.ts"]);
});

test("every folder of src is in MAY_IMPORT", () => {
  expect([...new Set(layeredFiles.map(layerOf))].filter((layer) => !(layer in MAY_IMPORT))).toEqual(
    [],
  );
});

test("the core imports pure libraries only", () => {
  const imported = files
    .filter((file) => layerOf(file) === "core")
    .flatMap(importsOf)
    .filter((path) => !path.startsWith("."));
  expect([...new Set(imported)].filter((name) => !CORE_LIBRARIES.includes(name))).toEqual([]);
});

test("no folder or file has a generic name such as utils", () => {
  const genericName = /(^|\/)(utils?|helpers?|common|shared|lib|services?)(\/|\.ts$)/;
  expect(files.map((file) => relative(SRC, file)).filter((path) => genericName.test(path))).toEqual(
    [],
  );
});

test("only bin.ts and main.ts use the process global", () => {
  const processUsers = layeredFiles.filter((file) =>
    /\bprocess\.(env|exit|argv|on|std)/.test(readFileSync(file, "utf8")),
  );
  expect(processUsers.map((file) => relative(SRC, file))).toEqual([]);
});

test.each([
  ["ARCHITECTURE.md", "core"],
  ["src/agent/README.md", "agent"],
])("%s names every folder of %s", (page, layer) => {
  const text = readFileSync(join(ROOT, page), "utf8");
  const folders = readdirSync(join(SRC, layer)).filter((name) => name !== "README.md");
  expect(folders.filter((folder) => !text.includes(`\`${folder}\``))).toEqual([]);
});
