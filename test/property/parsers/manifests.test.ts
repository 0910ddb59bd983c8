// Files in Git: the configuration, manifests, values, variables and ignore files.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.
// `soakCases` are slow worst cases, which run only under `test:full`.

import { expect, test } from "vitest";
import { matchFolders } from "../../../src/core/children/declarations/folders.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { parseSourceText } from "../../../src/core/drift/adopt/built/source-edit.ts";
import { parseEditableText, splitDocuments } from "../../../src/core/drift/adopt/text/document.ts";
import { findFluxExclusions } from "../../../src/core/manifests/files/flux-exclusions.ts";
import { buildIgnoreMatcher } from "../../../src/core/manifests/files/selection.ts";
import { decodeManifest, decodeText } from "../../../src/core/manifests/files/text-encoding.ts";
import {
  mergeReferencedValues,
  parseValues,
} from "../../../src/core/manifests/inputs/values/merge.ts";
import { parseAssignments } from "../../../src/core/manifests/inputs/values/set-syntax.ts";
import { expand } from "../../../src/core/manifests/inputs/variables/expansion.ts";
import { parseFile } from "../../../src/core/manifests/parsing/file.ts";
import { parseScalar } from "../../../src/core/manifests/yaml/scalars.ts";
import { matchesGlob } from "../../../src/core/model/base/glob.ts";
import { MINIMAL_CONFIG } from "../../support/cli/config-text.ts";
import { describeParser, fromBytes, jsonSamples, KIB, MIB } from "./harness.ts";
import { ALIAS_BOMB, DEEP_LISTS, LONG_NAME, lines, MANY_STARS } from "./inputs.ts";

const HEADER = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n";
const YAML = `${HEADER}  labels: &labels {app: web, 'tier': "a\\tb"}
  annotations:
    <<: *labels
    helm.sh/hook: pre-install
data:
  script: |
    echo \${NAME:=a} # text
---
${HEADER.replace("name: a", "name: b")}`;

describeParser("the configuration", {
  parse: (text) => parseConfig(text, "agent.config.yaml"),
  samples: [
    `${MINIMAL_CONFIG}    helm: { values: { a: &a [1], b: *a } } # values\n`,
    ...jsonSamples({
      cluster: { name: "demo", connect: "kubeconfig" },
      agent: { page: "127.0.0.1:8080" },
      stacks: [
        {
          name: "shop",
          source: { url: "https://github.com/team/stack", path: "apps", tokenEnv: "TOKEN" },
          children: { folders: ["/apps/*"], from: ["flux"] },
          windows: [{ kind: "deny", schedule: "0 17 * * fri", duration: "2h", timeZone: "UTC" }],
          substitute: { vars: { A: "b" } },
          reports: { pullRequest: {} },
        },
      ],
    }),
  ],
  length: 256 * KIB,
  worstCases: [
    `a: ${DEEP_LISTS}`,
    `${MINIMAL_CONFIG}    helm:\n      values:\n${ALIAS_BOMB.replaceAll(/^a/gm, "        a")}`,
  ],
  soakCases: [() => lines(MIB / 9, (index) => `k${index.toString(36)}: 1`)],
});

describeParser("a file of manifests", {
  parse: (text) =>
    parseFile({ path: "a.yaml", text }, { values: { NAME: "web" }, secretNames: [] }),
  samples: [
    YAML,
    ...jsonSamples({
      apiVersion: "v1",
      kind: "List",
      items: [
        {
          apiVersion: "v1",
          kind: "Secret",
          metadata: { name: "a", labels: { b: "${NAME}" } },
          data: { c: "ZA==" },
          stringData: { e: "f" },
        },
        {
          apiVersion: "apps/v1",
          kind: "Deployment",
          metadata: { name: "a" },
          spec: {
            replicas: 1,
            template: {
              spec: {
                containers: [
                  { name: "a", ports: [{ containerPort: 80 }], env: [{ name: "A", value: "b" }] },
                ],
              },
            },
          },
        },
      ],
    }),
  ],
  worstCases: [
    `${HEADER}a: ${DEEP_LISTS}`,
    HEADER + ALIAS_BOMB,
    [`${HEADER}a:\n`, "- "],
    [`${HEADER}a: b`, " ", "c"],
  ],
  soakCases: [
    () => HEADER + lines(300_000, (index) => `k${index}: 1`),
    [HEADER, "---\n"],
    [`${HEADER}a: `, "1"],
    [`${HEADER}a: "`, "\\\\", '"'],
  ],
});

describeParser("a YAML scalar", {
  parse: parseScalar,
  isRejection: ({ kind }) => kind === "refused" || kind === "text",
  samples: ["0x1F", "1_000.5e3", "9007199254740991", "0644", "yes"],
  worstCases: [
    ["", "1", "!"],
    ["0x", "f"],
  ],
});

describeParser("YAML for editing", {
  parse: (text) => parseEditableText(text),
  samples: [YAML, ...jsonSamples({ a: [1, { b: "c" }] })],
  length: 256 * KIB,
  worstCases: [DEEP_LISTS, ALIAS_BOMB],
  soakCases: [() => lines(200_000, (index) => `k${index}: 1`)],
});

test("parseEditableText limits aliases per document, not per file", () => {
  const document = `---\na: &a [${"1,".repeat(999)}]\nb: [${"*a ,".repeat(80)}]\n`;
  expect(parseEditableText(document.repeat(2))?.documents).toHaveLength(2);
});

describeParser("a kustomization or values file for editing", {
  parse: (text) => parseSourceText("values.yaml", text)?.text,
  samples: ["a: {b: [1]}\n"],
  length: 256 * KIB,
});

describeParser("the documents of a file", {
  parse: splitDocuments,
  acceptsAll: true,
  write: (parts) => parts.map(({ text }) => text).join(""),
  samples: [YAML],
});

describeParser("the encoding of a file", {
  parse: fromBytes((bytes) => ({ ...decodeManifest("a.yaml", bytes), ...decodeText(bytes) })),
  samples: ["a: \u00c3\u00a4\n", "\u00ff\u00fea\0:\0", "\u00fe\u00ff\0a"],
});

describeParser("Helm values", {
  parse: (text) => parseValues(text),
  samples: ["a: &a {b: [1, c]}\nd: *a\n"],
  length: 256 * KIB,
  worstCases: [DEEP_LISTS, ALIAS_BOMB],
});

describeParser("the syntax of helm --set", {
  parse: (text) => parseAssignments(text, false),
  samples: [String.raw`a.b[0].c=1,d\.e={x,y\,z},f=null`],
  worstCases: [
    ["", "a"],
    ["a={", "b"],
    ["a={", "b", "\\\\}"],
  ],
});

describeParser("values at a targetPath", {
  parse: (text) =>
    mergeReferencedValues({ releaseName: "a", valuesFiles: [], values: { a: { b: 1 } } }, [
      { where: "Secret", targetPath: "a.c[1]", text },
    ]),
  samples: ["1,a.d[0][1].e={x,y}", "'a b'"],
  worstCases: [
    ["'a", "'", "a'"],
    () => `1,${lines(20_000, (index) => `k${index}[65536][65536]=1,`)}`.trim(),
  ],
});

describeParser("variables", {
  parse: (text) => expand(text, (name) => (name === "A" ? "a".repeat(100) : undefined)),
  isRejection: ({ errors }) => errors.length > 0,
  samples: ["${A} $${B} ${B:=${A:1:2}} ${A//a/b} ${A%%a*} ${A#*a} ${A^^} ${A/#a/b}"],
  worstCases: [
    ["", "${B:=", "}"],
    `${"${A//a/".repeat(15)}a${"}".repeat(15)}`,
    ["${A#", "a", "}"],
    ["${A%", "a", "}"],
  ],
});

const IGNORE_RULES = ["# tests\n*.md\n!/apps/**/a?.md\n[a-c]*/\n"];
const PATHS = ["apps/web/a.md", `apps/${LONG_NAME}/b.yaml`];

describeParser(".lockstepignore", {
  parse(text) {
    const isIgnored = buildIgnoreMatcher(new Map([[".", text]]));
    return PATHS.map((path) => isIgnored(path, false));
  },
  acceptsAll: true,
  samples: IGNORE_RULES,
  length: 64 * KIB,
  worstCases: [MANY_STARS, ["", "**/", "b"], ["", "a"]],
});

describeParser(".sourceignore", {
  parse: (text) => findFluxExclusions(PATHS, new Map([[".sourceignore", text]])),
  acceptsAll: true,
  samples: IGNORE_RULES,
  length: 64 * KIB,
  worstCases: [MANY_STARS, ["", "?"]],
});

describeParser("a pattern of child folders", {
  parse: (text) =>
    matchFolders(
      [text],
      ".",
      PATHS.map((path) => ({ path, kind: "file", oid: "0" })),
    )[0],
  samples: ["/apps/*", "a*s/w*"],
  length: KIB,
  worstCases: [`apps/${MANY_STARS}`],
});

describeParser("a glob of Argo CD", {
  parse: (text) => matchesGlob(text, `apps/${LONG_NAME}.yaml`, "/") || undefined,
  samples: ["{apps,b}/**.[!x]a?l"],
  length: 64 * KIB,
  worstCases: [`apps/${MANY_STARS}`, ["", "{"]],
});
