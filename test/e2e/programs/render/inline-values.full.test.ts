import { expect, test } from "vitest";
import { podConfigOf } from "../../../../src/core/config/install/pod-config.ts";
import { stringifyConfig } from "../../../../src/core/config/parsing/helm-values.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { configMap, folderWith, runTool } from "../../../support/stack/render-stack.ts";

/** Scalars that YAML versions or parsers may read differently. */
const SCALARS =
  `no No NO nO y N on Off true TRUE tRue ~ null Null nULL 0440 0o440 0O17 -0o7 089 00 -0 +1
  0x1F 0X1f -0x1F 0b101 0B1 1_000 1__0 _1 1e3 1E+3 1_0e3 1.0 1. .5 +.5 1.10 1e21 1e999 0.1e-7 12:30 190:20:30
  2001-12-14 2001-12-14T21:59:43Z 1.2.3 = 9007199254740993 18446744073709551615 0xFFFFFFFFFFFFFFFF
  0xFFFFFFFFFFFFFFFFF 123456789012345678901234567890 -9223372036854775809`.split(/\s+/);

const VALUES = [
  ...SCALARS.map((text, index) => `plain${index}: ${text}`),
  ...SCALARS.map((text, index) => `quoted${index}: "${text}"`),
  'keys: { y: 1, off: 2, 80: 3, 0x10: 4, 010: 5, 1.5: 6, "n": 7, "<<": 8, 2001-12-14: 9 }',
  "tagged: [!!str no, !!str 0440, !!int 0440, !!float 1.0]",
  "base: &base { a: no, b: 1 }",
  "merged: { <<: *base, b: 2 }",
  "removed:",
  "block: |",
  "  no",
];

function parse(text: string) {
  const parsed = parseConfig(text, "agent.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value.config;
}

test.each(["helm", "helm3"] as const)(
  "helm.values is parsed as %s parses the same YAML, also after install rewrites the configuration",
  async (helm) => {
    const text = [
      "cluster: { name: test, connect: kubeconfig }",
      "stacks:",
      "  - name: shop",
      "    source: { url: https://git.example/shop.git }",
      "    helm:",
      "      values:",
      ...VALUES.map((line) => `        ${line}`),
      "",
    ].join("\n");
    const config = parse(text);
    const { values } = config.stacks[0].helm;
    const folder = await folderWith({
      "app/Chart.yaml": "apiVersion: v2\nname: app\nversion: 1.0.0\n",
      "app/values.yaml": "removed: 1\n",
      "app/templates/map.yaml": configMap("a", "|{{ toPrettyJson .Values | nindent 4 }}"),
      "written.yaml": `${VALUES.join("\n")}\n`,
      "read.yaml": JSON.stringify(values),
    });
    // `written.yaml` has the values as the user wrote them, and `read.yaml` as Lockstep read them.
    expect(await runTool(helm, "template app -f read.yaml", folder)).toBe(
      await runTool(helm, "template app -f written.yaml", folder),
    );
    const installed = parse(stringifyConfig(podConfigOf(text, config).config));
    expect(installed.stacks[0].helm.values).toEqual(values);
  },
);
