import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { selectFiles } from "../../src/core/manifests/files/selection.ts";
import type { TreeEntry } from "../../src/core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../src/core/manifests/manifest.ts";
import { assembleManifests } from "../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../src/core/manifests/parsing/file.ts";
import { parseYaml } from "../../src/core/manifests/yaml/parser.ts";
import { base64Of } from "../../src/core/model/base/encoding.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/** Fragments that combine at random into YAML with many kinds of errors. */
const piece = fc.constantFrom(
  ..."apiVersion: v1\n|kind: A\n|metadata: {name: a}\n|metadata:\n  name: b\n|---\n|...\n|- |? |: |  |\n|\t|[|]|{|}|,|'|\"|&a |*a|<<: |<<: *a\n|!!int |!x |%YAML 1.2\n|%TAG |# c\n|>-\n|@|\\x|null|yes|0644|.inf|items: |kind: List\n|stringData: |\u{0}|\u{FEFF}|\u{D800}|=".split(
    "|",
  ),
  "|\n",
);
const yamlLike = fc.array(piece, { maxLength: 25 }).map((pieces) => pieces.join(""));
const anyText = fc.oneof(yamlLike, fc.string({ unit: "binary", maxLength: 60 }), fc.json());

describe("reading arbitrary files", () => {
  test("parseFile gives a location for each problem", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        const parsed = parseFile({ path: "f.yaml", text: `kind: ${text}` });
        const locations = parsed.ok ? [] : parsed.problems.map(({ where }) => where);
        expect(locations.filter((where) => !/^f\.yaml:[1-9]\d*:[1-9]\d*$/.test(where))).toEqual([]);
      }),
      propertyRuns(400),
    );
  });

  test("a top-level key in the wrong letter case is reported with the correct spelling", async () => {
    const keys = ["apiVersion", "kind", "metadata"] as const;
    const mixedCaseKeys = fc.tuple(...keys.map((key) => fc.mixedCase(fc.constant(key))));
    await fc.assert(
      fc.property(mixedCaseKeys, ([apiVersion = "", kind = "", metadata = ""]) => {
        const text = `${apiVersion}: v1\n${kind}: A\n${metadata}: {name: a}\n`;
        const parsed = parseFile({ path: "f.yaml", text });
        const miscasedKeys = keys.filter(
          (key, index) => [apiVersion, kind, metadata][index] !== key,
        );
        expect(parsed.ok ? [] : parsed.problems.map(({ expected }) => expected)).toEqual(
          miscasedKeys.map((key) => `did you mean "${key}"?`),
        );
      }),
      propertyRuns(100),
    );
  });

  test("a file is read, reported as skipped or rejected, but never silently dropped", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        const parsed = parseFile({ path: "f.yaml", text });
        const outputs = parsed.ok
          ? [...parsed.value.manifests, ...parsed.value.warnings, ...parsed.value.skippedInputs]
          : parsed.problems;
        expect(outputs).not.toEqual([]);
      }),
      propertyRuns(400),
    );
  });

  test("parseYaml returns only JSON values", async () => {
    await fc.assert(
      fc.property(anyText, (text) => {
        for (const { value } of parseYaml(text)) {
          expect(JSON.parse(JSON.stringify(value))).toEqual(value);
        }
      }),
      propertyRuns(300),
    );
  });

  test("selectFiles selects only files of the tree, whatever the ignore file, kustomization and symlinks contain", async () => {
    const path = fc.constantFrom(
      "a.yaml",
      "b/a.yaml",
      "b/c/d.json",
      "link",
      "b/link.yaml",
      "b c/[x].yml",
    );
    await fc.assert(
      fc.property(
        fc.uniqueArray(path),
        fc.string({ unit: "grapheme" }),
        fc.string(),
        (paths, text, target) => {
          const entries: readonly TreeEntry[] = [
            ...paths.map((each) => ({
              path: each,
              kind: each.includes("link") ? ("symlink" as const) : ("file" as const),
              oid: each,
            })),
            { path: ".lockstepignore", kind: "file", oid: "i" },
            { path: "k/kustomization.yaml", kind: "file", oid: "k" },
          ];
          const selected = selectFiles(entries, {
            markers: ["kustomization.yaml", "kustomization.yml", "Kustomization", "Chart.yaml"],
            path: ".",
            reportsPath: "reports",
            textOf: (each) => (each.includes("link") ? target : text),
          });
          const unexpectedFiles = selected.plain.filter(
            ({ path: each }) => !paths.some((inputPath) => inputPath === each),
          );
          expect(unexpectedFiles).toEqual([]);
        },
      ),
      propertyRuns(200),
    );
  });
});

test("JSON text has the same value when parsed as YAML", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 4 }), fc.constantFrom(0, 2, "\t"), (json, indent) => {
      const text = JSON.stringify(json, null, indent);
      // Integers that need more than 53 bits are refused.
      fc.pre(!/(?:^|[[,:\s-])\d{16,}(?:[\],}\s]|$)/.test(text));
      const [document] = parseYaml(text);
      expect(document?.problems).toEqual([]);
      expect(document?.value).toEqual(JSON.parse(text));
    }),
    propertyRuns(100),
  );
});

test("base64Of agrees with Node", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), (text) => {
      expect(base64Of(text)).toBe(Buffer.from(text, "utf8").toString("base64"));
    }),
  );
});

const parsedManifest: fc.Arbitrary<ParsedManifest> = fc
  .record({
    kind: fc.constantFrom("ConfigMap", "Namespace", "Thing"),
    namespace: fc.constantFrom("", "n", "shop"),
    name: fc.constantFrom("a", "b", "c", "d"),
    file: fc.constantFrom("x.yaml", "y.yaml", "z/x.yaml"),
    line: fc.integer({ min: 1, max: 1_000 }),
  })
  .map(({ kind, namespace, name, file, line }) => ({
    id: { group: "", kind, namespace, name },
    apiVersion: "v1",
    body: { apiVersion: "v1", kind, metadata: { name, namespace } },
    location: { file, line, column: 1 },
  }));

test("the desired state does not depend on the order of files", async () => {
  const manifestList = fc.uniqueArray(parsedManifest, {
    maxLength: 6,
    selector: ({ location }) => `${location.file}:${String(location.line)}`,
  });
  const manifestsInTwoOrders = manifestList.chain((manifests) =>
    fc.tuple(
      fc.constant(manifests),
      fc.shuffledSubarray([...manifests], {
        minLength: manifests.length,
        maxLength: manifests.length,
      }),
    ),
  );
  const options = {
    defaultNamespace: "shop",
    scopeOf: () => undefined,
    ownObjects: new Set<never>(),
  };
  await fc.assert(
    fc.property(manifestsInTwoOrders, ([manifests, reordered]) => {
      expect(assembleManifests(reordered, options)).toEqual(assembleManifests(manifests, options));
    }),
  );
});
