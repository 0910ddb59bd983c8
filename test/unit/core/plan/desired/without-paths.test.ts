import { expect, test } from "vitest";
import type {
  FieldPath,
  PathElement,
} from "../../../../../src/core/drift/ownership/fields/path.ts";
import { withoutPaths } from "../../../../../src/core/plan/desired/request-body.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const BODY = yaml(`
kind: Deployment
spec:
  replicas: 3
  revisionHistoryLimit: 3
  template:
    spec:
      containers:
        - { name: web, image: web:1, resources: { limits: { cpu: 1 } } }
        - { name: proxy, image: proxy:1 }
      args: [a, b, a]
`);

/**
 * Parses a path: `spec` is a field, `name=web` a list item by key, and `=b` a set item by value.
 */
function parsePath(text: string): FieldPath {
  return text.split("/").map((segment): PathElement => {
    const [name = "", value] = segment.split("=");
    if (value === undefined) return { kind: "field", name };
    return name === "" ? { kind: "value", value } : { kind: "key", keys: new Map([[name, value]]) };
  });
}

const CONTAINERS = "spec/template/spec/containers";

// Each row is a path, and the text replacement that turns the YAML into the expected result.
test.each([
  ["spec/replicas", ["replicas: 3", ""]],
  [`${CONTAINERS}/name=web/image`, ["image: web:1, ", ""]],
  [`${CONTAINERS}/name=web/resources/limits/cpu`, [", resources: { limits: { cpu: 1 } }", ""]],
  [`${CONTAINERS}/name=proxy`, ["- { name: proxy, image: proxy:1 }", ""]],
  ["spec/template/spec/args/=b", ["[a, b, a]", "[a, a]"]],
  ["spec/nothing/here", ["", ""]],
  [`${CONTAINERS}/name=none/image`, ["", ""]],
])("removes %s, if it exists, and nothing else", (path, [before = "", after = ""]) => {
  const text = `
kind: Deployment
spec:
  replicas: 3
  revisionHistoryLimit: 3
  template:
    spec:
      containers:
        - { name: web, image: web:1, resources: { limits: { cpu: 1 } } }
        - { name: proxy, image: proxy:1 }
      args: [a, b, a]
`.replace(before, after);
  expect(withoutPaths(BODY, [parsePath(path)])).toEqual(yaml(text));
});

test("a map that becomes empty is removed", () => {
  const paths = ["spec/replicas", "spec/revisionHistoryLimit", "spec/template"].map(parsePath);
  expect(withoutPaths(BODY, paths)).toEqual({ kind: "Deployment" });
});
