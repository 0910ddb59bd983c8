import { describe, expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";

const CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n";

/**
 * Parses a file, and returns the objects with their locations followed by the warnings, or else the
 * errors.
 */
function parseAndFormat(text: string): readonly string[] {
  const parsed = parseFile({ path: "f.yaml", text });
  if (!parsed.ok) return parsed.problems.map(({ where, what }) => `${where} ${what}`);
  return [
    ...parsed.value.manifests.map(
      ({ id, location }) =>
        `${objectKey(id)} at ${String(location.line)}:${String(location.column)}`,
    ),
    ...parsed.value.warnings.map(({ where, what }) => `warning ${where} ${what}`),
  ];
}

function formatBodies(text: string): string {
  const parsed = parseFile({ path: "f.yaml", text });
  return JSON.stringify(parsed.ok ? parsed.value.manifests.map(({ body }) => body) : parsed);
}

describe("parseFile, objects", () => {
  test.each([
    ["one object", CONFIG_MAP, ["ConfigMap/a at 1:1"]],
    ["an explicit namespace", `${CONFIG_MAP}  namespace: b\n`, ["ConfigMap/b/a at 1:1"]],
    [
      "a null namespace counts as unset",
      `${CONFIG_MAP}  namespace: null\n`,
      ["ConfigMap/a at 1:1"],
    ],
    [
      "an empty namespace counts as unset",
      `${CONFIG_MAP}  namespace: ""\n`,
      ["ConfigMap/a at 1:1"],
    ],
    [
      "two documents",
      `# c\n---\n${CONFIG_MAP}---\n\n${CONFIG_MAP}`,
      ["ConfigMap/a at 3:1", "ConfigMap/a at 9:1"],
    ],
    [
      "JSON",
      '{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"d"}}',
      ["Deployment.apps/d at 1:1"],
    ],
    [
      "a role's name with a colon",
      "{apiVersion: v1, kind: R, metadata: {name: 'system:x'}}",
      ["R/system:x at 1:1"],
    ],
  ])("%s", (_, text, expected) => {
    expect(parseAndFormat(text)).toEqual(expected);
  });

  test.each([
    [
      "a v1 List",
      "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: s}}\n",
      ["Secret/s at 4:3"],
    ],
    [
      "a list of one kind, which its items need not repeat",
      "apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: x}\n",
      ["ConfigMap/x at 4:3"],
    ],
    [
      "a list in a list",
      "apiVersion: v1\nkind: List\nitems:\n- apiVersion: v1\n  kind: List\n  items:\n  - {apiVersion: v1, kind: P, metadata: {name: p}}\n",
      ["P/p at 7:5"],
    ],
    ["an empty list", "{apiVersion: v1, kind: List, items: }", []],
    ["an empty list without items", "{apiVersion: v1, kind: List, metadata: {}}", []],
    ["an unknown key beside items", "{apiVersion: v1, kind: List, items: [], x: 1}", []],
    [
      "misspelt items are not an empty list",
      "apiVersion: v1\nkind: List\nitmes:\n- {apiVersion: v1, kind: P, metadata: {name: p}}\n",
      ['f.yaml:3:1 unknown key "itmes" in a List without items'],
    ],
    [
      "objects under another key are not an empty list",
      "apiVersion: v1\nkind: List\nobjects:\n- {apiVersion: v1, kind: P, metadata: {name: p}}\n",
      ['f.yaml:3:1 unknown key "objects" in a List without items'],
    ],
    [
      "items indented under metadata are not an empty list",
      "apiVersion: v1\nkind: List\nmetadata:\n  items:\n  - {apiVersion: v1, kind: P}\n",
      ['f.yaml:4:3 unknown key "metadata.items" in a List without items'],
    ],
    [
      "objects directly under metadata are not an empty list",
      "apiVersion: v1\nkind: List\nmetadata:\n- {apiVersion: v1, kind: P}\n",
      ["f.yaml:3:1 metadata is not a map"],
    ],
    [
      "an empty list with metadata",
      "{apiVersion: v1, kind: List, metadata: {resourceVersion: '', finalizers: [a]}}",
      [],
    ],
    [
      "a kind that only ends in List",
      "{apiVersion: x.io/v1, kind: AllowList, metadata: {name: a}}",
      ["AllowList.x.io/a at 1:1"],
    ],
    [
      "items that are not a list",
      "{apiVersion: v1, kind: List, items: {}}",
      ["f.yaml:1:30 items is not a list"],
    ],
    [
      "an item that is not an object",
      "apiVersion: v1\nkind: List\nitems:\n- 1\n",
      ["f.yaml:4:3 a list item is not an object"],
    ],
    [
      "a broken item",
      "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: P, metadata: {}}\n",
      ["f.yaml:4:29 metadata.name is missing"],
    ],
  ])("%s", (_, text, expected) => {
    expect(parseAndFormat(text)).toEqual(expected);
  });
});

/** How a skipped file is reported: `f.yaml`, or the location and cause of its syntax error. */
function formatSkippedFile(text: string): readonly string[] {
  const parsed = parseFile({ path: "f.yaml", text });
  if (!parsed.ok) return parsed.problems.map(({ where, what }) => `problem ${where} ${what}`);
  // `fault` is set if the file could not be read, and says why.
  const reported = parsed.value.skippedInputs.map(({ where, fault }) =>
    `${where} ${fault ?? ""}`.trim(),
  );
  return [...reported, ...parseAndFormat(text)];
}

describe("parseFile skips and reports files without Kubernetes objects", () => {
  test.each([
    ["an empty file", ""],
    ["only comments", "# apiVersion: v1\n"],
    ["Helm values", "replicas: 3\nimage: {tag: 1.2.3}\n"],
    ["an arbitrary map", "hello: world\n"],
    ["a list", "- kind of things\n- metadata\n"],
    ["a kustomization without apiVersion", "resources: [a.yaml]\n"],
    ["foreign tags", "a: !Ref metadata\n"],
    ["Metadata alone, which CloudFormation has", "Metadata: {a: 1}\nResources: {}\n"],
    ["keys that resemble kind", "king: a\nfind: b\nbind: c\n"],
    ["version with a key that resembles kind", "version: '3'\nkinds: []\n"],
    ["two documents", "a: 1\n---\nb: 2\n"],
    ["a long file of invalid YAML", `${"# comment\n".repeat(30_000)}a: [\n`],
  ])("%s", (_, text) => {
    expect(formatSkippedFile(text)).toEqual(["f.yaml"]);
  });

  test.each([
    ["an unclosed list", "a: [\n", "f.yaml:2:1 not valid YAML: wrong indentation"],
    [
      "an unclosed quote",
      "a: 'some kind of\n",
      "f.yaml:2:1 not valid YAML: a missing quote, bracket",
    ],
    [
      "a template",
      "{{- if .Values.x }}\na: {{ b }}\n{{- end }}\n",
      "f.yaml:1:3 not valid YAML: an indented map or list inside brackets",
    ],
    [
      "an error after a document",
      "a: 1\n---\nb: [\n",
      "f.yaml:4:1 not valid YAML: wrong indentation",
    ],
    ["a control character", "a: b\u0007\n", "f.yaml:1:5 control characters are not allowed"],
    ["a directive", "%TAG ! x\n---\na: 1\n", "f.yaml:1:1 unsupported YAML directive"],
  ])("%s without object keys is skipped with its syntax error", (_, text, expected) => {
    const [reported = "", ...others] = formatSkippedFile(text);
    expect([reported.slice(0, expected.length), ...others]).toEqual([expected]);
  });

  test("a file with an object is not skipped", () => {
    expect(formatSkippedFile(`${CONFIG_MAP}---\n# nothing\n`)).toEqual(["ConfigMap/a at 1:1"]);
  });

  test("a non-object document among objects gives a warning", () => {
    expect(parseAndFormat(`${CONFIG_MAP}---\nfoo: bar\n---\n# nothing\n`)).toEqual([
      "ConfigMap/a at 1:1",
      "warning f.yaml:6:1 skipped a document that is not a Kubernetes object",
    ]);
  });

  test("config.kubernetes.io/local-config skips an object", () => {
    const text = `${CONFIG_MAP}  annotations: {config.kubernetes.io/local-config: "true"}\n`;
    expect(parseAndFormat(text)).toEqual([
      "warning f.yaml:1:1 skipped an object annotated with config.kubernetes.io/local-config",
    ]);
  });
});

describe("parseFile normalises objects", () => {
  test("each server-set field is stripped, with a warning at its location", () => {
    const text = `${CONFIG_MAP}  creationTimestamp: t\n  uid: x\nstatus: {a: 1}\n`;
    expect(parseAndFormat(text)).toEqual([
      "ConfigMap/a at 1:1",
      "warning f.yaml:7:1 status is set by the server and is ignored",
      "warning f.yaml:5:3 metadata.creationTimestamp is set by the server and is ignored",
      "warning f.yaml:6:3 metadata.uid is set by the server and is ignored",
    ]);
    expect(formatBodies(text)).toBe(
      '[{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}]',
    );
  });

  test("a number in stringData is an error that does not quote the value", () => {
    const text = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData:\n  pin: 4711\n";
    expect(parseAndFormat(text)).toEqual(["f.yaml:5:3 stringData.pin is not a string"]);
  });
});
