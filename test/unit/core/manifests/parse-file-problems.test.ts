import { describe, expect, test } from "vitest";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";

import { describeValidationError } from "../../../../src/core/model/base/problem.ts";

const CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n";

function formatErrors(text: string): readonly string[] {
  const parsed = parseFile({ path: "f.yaml", text });
  return parsed.ok ? [] : parsed.problems.map(({ where, what }) => `${where} ${what}`);
}

describe("parseFile, errors", () => {
  test.each([
    ["no apiVersion", "kind: A\nmetadata: {name: a}\n", ["f.yaml:1:1 apiVersion is missing"]],
    ["no kind", "apiVersion: v1\nmetadata: {name: a}\n", ["f.yaml:1:1 kind is missing"]],
    ["no name", "apiVersion: v1\nkind: A\n", ["f.yaml:1:1 metadata.name is missing"]],
    [
      "nothing but metadata",
      "x: 1\nmetadata: {}\n",
      [
        "f.yaml:1:1 apiVersion is missing",
        "f.yaml:1:1 kind is missing",
        "f.yaml:2:1 metadata.name is missing",
      ],
    ],
    [
      "metadata of another type",
      "apiVersion: v1\nkind: A\nmetadata: []\n",
      ["f.yaml:3:1 metadata is not a map"],
    ],
    [
      "generateName",
      "apiVersion: v1\nkind: A\nmetadata:\n  generateName: a-\n",
      ["f.yaml:4:3 metadata.generateName would create a new object on every apply"],
    ],
    [
      "an empty name",
      "apiVersion: v1\nkind: A\nmetadata: {name: ''}\n",
      ["f.yaml:3:12 metadata.name is empty"],
    ],
    [
      "a number as name",
      "apiVersion: v1\nkind: A\nmetadata: {name: 12}\n",
      ["f.yaml:3:12 metadata.name is not a string: put it in quotes"],
    ],
    [
      "a name with a slash",
      "apiVersion: v1\nkind: A\nmetadata: {name: a/b}\n",
      ['f.yaml:3:12 metadata.name is invalid: "a/b" contains "/"'],
    ],
    [
      "a name with a control character",
      'apiVersion: v1\nkind: A\nmetadata: {name: "a\\e"}\n',
      ['f.yaml:3:12 metadata.name is invalid: "a\\u001b" contains an invisible character (U+001B)'],
    ],
    [
      "a name of two dots",
      "apiVersion: v1\nkind: A\nmetadata: {name: ..}\n",
      ['f.yaml:3:12 metadata.name is invalid: ".."'],
    ],
    [
      "a namespace that kubectl takes for a boolean",
      `${CONFIG_MAP}  namespace: n\n`,
      ["f.yaml:5:3 metadata.namespace is not a string: put it in quotes"],
    ],
    [
      "an invalid namespace",
      `${CONFIG_MAP}  namespace: a/b\n`,
      ['f.yaml:5:3 metadata.namespace is invalid: "a/b" contains "/"'],
    ],
    [
      "an invalid apiVersion",
      "apiVersion: a/b/c\nkind: A\nmetadata: {name: a}\n",
      ['f.yaml:1:1 apiVersion is invalid: "a/b/c"'],
    ],
    [
      "an invalid kind",
      "apiVersion: v1\nkind: A/B\nmetadata: {name: a}\n",
      ['f.yaml:2:1 kind is invalid: "A/B" contains "/"'],
    ],
    [
      "a duplicate key",
      `${CONFIG_MAP}data:\n  a: b\n  a: c\n`,
      ['f.yaml:7:3 data: key "a" is written twice'],
    ],
    [
      "two broken documents",
      `${CONFIG_MAP}v: .inf\n---\nkind: A\nmetadata: {name: a}\n`,
      [
        "f.yaml:5:4 v: infinity and NaN cannot be represented in JSON",
        "f.yaml:7:1 apiVersion is missing",
      ],
    ],
    [
      "an object with invalid YAML",
      "apiVersion: v1\nkind: 'A\n",
      ["f.yaml:3:1 not valid YAML: a missing quote, bracket, comma, colon or space"],
    ],
    [
      "a merge conflict",
      `<<<<<<< HEAD\n${CONFIG_MAP}=======\n`,
      [
        "f.yaml:1:1 not valid YAML: a key spans several lines",
        "f.yaml:6:1 not valid YAML: a missing quote, bracket, comma, colon or space",
      ],
    ],
    [
      "a Git LFS pointer",
      "version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 1\n",
      ["f.yaml:1:1 the file is a Git LFS pointer, which is not supported"],
    ],
    [
      "a raw control character",
      `${CONFIG_MAP}x: a\u0007\n`,
      ["f.yaml:5:5 control characters are not allowed in YAML"],
    ],
    [
      "a document over 4 MiB",
      `${CONFIG_MAP}a: ${"x".repeat(4 * 1024 * 1024)}`,
      ["f.yaml:1:1 the document is larger than 4 MiB"],
    ],
    [
      "a document over 4 MiB in bytes but not in characters",
      `${CONFIG_MAP}a: ${"€".repeat(2 * 1024 * 1024)}`,
      ["f.yaml:1:1 the document is larger than 4 MiB"],
    ],
  ])("%s", (_, text, expected) => {
    expect(formatErrors(text)).toEqual(expected);
  });

  test("a document of exactly 4 MiB is accepted", () => {
    expect(formatErrors(`#${"x".repeat(4 * 1024 * 1024 - 1)}`)).toEqual([]);
  });

  test("only the first hundred errors of a file are reported", () => {
    expect(formatErrors("---\nkind: A\n".repeat(500))).toHaveLength(100);
  });

  test("only the first twenty syntax errors are reported", () => {
    expect(formatErrors(`kind: A\n${"]\n".repeat(500)}`)).toHaveLength(20);
  });

  test("only the first hundred duplicate keys are reported", () => {
    expect(formatErrors(`${CONFIG_MAP}data:\n${"  a: c\n  a: b\n".repeat(2_500)}`)).toHaveLength(
      100,
    );
  });
});

describe("parseFile, misspelt keys", () => {
  test.each([
    [
      "all keys in the wrong case",
      "apiversion: v1\nKind: ConfigMap\nMetadata: {name: a}\n",
      [
        'f.yaml:1:1: unknown key "apiversion" in a Kubernetes object; did you mean "apiVersion"?',
        'f.yaml:2:1: unknown key "Kind" in a Kubernetes object; did you mean "kind"?',
        'f.yaml:3:1: unknown key "Metadata" in a Kubernetes object; did you mean "metadata"?',
      ],
    ],
    [
      "one key in the wrong case, with a missing field below it",
      "apiVersion: v1\nkind: A\nMetadata:\n  nam: a\n",
      [
        'f.yaml:3:1: unknown key "Metadata" in a Kubernetes object; did you mean "metadata"?',
        "f.yaml:3:1: metadata.name is missing",
      ],
    ],
    [
      "typos",
      "api_version: v1\nknd: A\nmetdata: {name: a}\n",
      [
        'f.yaml:1:1: unknown key "api_version" in a Kubernetes object; did you mean "apiVersion"?',
        'f.yaml:2:1: unknown key "knd" in a Kubernetes object; did you mean "kind"?',
        'f.yaml:3:1: unknown key "metdata" in a Kubernetes object; did you mean "metadata"?',
      ],
    ],
    [
      "only apiVersion, in the wrong case",
      "ApiVersion: v1\n",
      [
        'f.yaml:1:1: unknown key "ApiVersion" in a Kubernetes object; did you mean "apiVersion"?',
        "f.yaml:1:1: kind is missing",
        "f.yaml:1:1: metadata.name is missing",
      ],
    ],
    [
      "in a list",
      "apiVersion: v1\nKind: List\nitems:\n- {apiVersion: v1, Kind: A, metadata: {name: a}}\n",
      [
        'f.yaml:2:1: unknown key "Kind" in a Kubernetes object; did you mean "kind"?',
        'f.yaml:4:20: unknown key "Kind" in a Kubernetes object; did you mean "kind"?',
      ],
    ],
    [
      "with invalid YAML",
      "Kind: 'A\n",
      ["f.yaml:2:1: not valid YAML: a missing quote, bracket, comma, colon or space"],
    ],
  ])("%s", (_, text, expected) => {
    const parsed = parseFile({ path: "f.yaml", text });
    const reported = parsed.ok ? [] : parsed.problems.map(describeValidationError);
    expect(reported.map((line) => line.replace(/; expected .*/, ""))).toEqual(expected);
  });
});
