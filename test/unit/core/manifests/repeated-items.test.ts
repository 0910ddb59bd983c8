import { expect, test } from "vitest";
import { assembleManifests } from "../../../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { mergeRepeatedWarnings } from "../../../../src/core/manifests/repeated-warnings.ts";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";

function assembleContainer(container: JsonObject) {
  const spec = { containers: [{ name: "other" }, { name: "web", ...container }] };
  const text = JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name: "web" }, spec });
  const parsed = parseFile({ path: "pod.yaml", text });
  const result = assembleManifests(parsed.ok ? parsed.value.manifests : [], {
    defaultNamespace: "shop",
    scopeOf: () => undefined,
    ownObjects: new Set(),
  });
  if (!result.ok) return { errors: result.problems.map(({ what }) => what) };
  const { manifests, warnings } = result.value;
  return { container: valueAt(manifests[0]?.body, "spec", "containers", 1), warnings };
}

function env(text: string): JsonObject {
  const pairs = text.split(" ").map((each) => each.split("="));
  return { env: pairs.map(([name = "", value = ""]) => ({ name, value })) };
}

test.each([
  [env("A=1 A=1"), env("A=1")],
  [env("A=1 B=2 A=3"), env("B=2 A=3")],
  [env("A=1 B=$(A) A=1"), env("A=1 B=$(A)")],
  [{ ports: [{ containerPort: 80 }, { containerPort: 80 }] }, { ports: [{ containerPort: 80 }] }],
  [
    { ports: [{ containerPort: 80 }, { containerPort: 80, name: "http" }] },
    { ports: [{ containerPort: 80, name: "http" }] },
  ],
])("a container with %j gets %j, and a warning", (written, applied) => {
  expect(assembleContainer(written)).toMatchObject({
    container: applied,
    warnings: [
      { what: expect.stringMatching(/two items .*; (?:the last one is used|they are merged)$/) },
    ],
  });
});

test.each([
  env("A=1 B=$(A) A=2"),
  env("A=1 A=$(A):2"),
  { ports: ["a", "b"].map((name) => ({ name, containerPort: 80 })) },
])("%j is an error, because dropping an item would change the pod", (written) => {
  expect(assembleContainer(written)).toEqual({ errors: [expect.stringContaining("two items")] });
});

test("each repeated item keeps its own warning", () => {
  const ports = [{ containerPort: 80 }, { containerPort: 80 }];
  const { warnings = [] } = assembleContainer({ ...env("A=1 A=2 B=1 B=2"), ports });
  expect(mergeRepeatedWarnings(warnings).map(({ what }) => what)).toEqual(
    ['named "A"', 'named "B"', "containerPort 80"].map((each) => expect.stringContaining(each)),
  );
});
