// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject
import { expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import { type JsonObject, textAt } from "../../../../../src/core/model/object/json.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import {
  dataObject,
  FLUX_PARENT,
  FLUX_SOURCES,
  helmRelease,
} from "../../../../support/agent/flux-inputs.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";
import { findLeaks, needlesOf } from "../../../../support/cli/leaks.ts";

const SECRET = "k7Qw2mZx9pLr4vTn";

function valuesFile(x: string): string {
  return JSON.stringify(dataObject("ConfigMap", "values", { "values.yaml": `x: ${x}` }));
}

function valuesFromSpec(kind: string, name: string): JsonObject {
  return { valuesFrom: [{ kind, name, valuesKey: "TOKEN", targetPath: "x" }] };
}

/**
 * Previews the changes, and checks that the comment does not leak the secret. Also returns the
 * children that the preview rendered.
 */
async function preview(
  changes: Record<string, string>,
  secret = SECRET,
  manager = runFakeManager(),
) {
  manager.cluster.put(dataObject("Secret", "vars", { TOKEN: secret }));
  manager.cluster.put(dataObject("ConfigMap", "private", { TOKEN: secret }));
  const files = {
    ...FLUX_SOURCES,
    "clusters/prod/db.yaml": helmRelease("db", { values: { x: "a-${TOKEN}" } }),
    "clusters/prod/api.yaml": helmRelease("api", valuesFromSpec("Secret", "vars")),
    "clusters/prod/web.yaml": helmRelease("web", {
      valuesFrom: [{ kind: "ConfigMap", name: "values" }],
    }),
    "clusters/prod/values.yaml": valuesFile("old"),
  };
  const agent = await runPreviewedParent(files, {}, { manager, settings: FLUX_PARENT });
  const comment = await agent.preview(changes);
  expect(findLeaks(needlesOf("secret", secret), { comment })).toEqual([]);
  return { comment, children: new Set(agent.rendered.filter((each) => each !== "prod")) };
}

test("an edit of values in Git previews only the release that reads them", async () => {
  const { comment, children } = await preview({ "clusters/prod/values.yaml": valuesFile("new") });
  expect(children).toEqual(new Set(["shop-web-helm"]));
  expect(comment).toContain("| `shop-web-helm` | changed | 1 to change |");
});

test.each([
  ["db", { values: { x: "a-${TOKEN}", y: 1 } }],
  ["api", { ...valuesFromSpec("Secret", "vars"), values: { y: 1 } }],
])(
  "a new Helm value of the release %s does not make its secret value look changed",
  async (name, spec) => {
    const { comment } = await preview({ [`clusters/prod/${name}.yaml`]: helmRelease(name, spec) });
    expect(comment).toContain("Its settings change: `helm.values`.");
    expect(comment).not.toContain("to change");
  },
);

test.each([
  ["a variable", { values: { x: "b-${TOKEN^^}" } }],
  ["a Secret", valuesFromSpec("Secret", "vars")],
  ["a ConfigMap that only the pull request names", valuesFromSpec("ConfigMap", "private")],
])("the comment and its fingerprint do not depend on a secret value from %s", async (_, spec) => {
  const changes = { "clusters/prod/db.yaml": helmRelease("db", spec) };
  const { comment } = await preview(changes);
  expect(comment).toContain("shop-db-helm");
  expect((await preview(changes, "Hs8dYc3uJe6bNa1f")).comment).toBe(comment);
});

test("an object that the server may reject only for its placeholder is not shown as held", async () => {
  const manager = runFakeManager();
  const apply = manager.cluster.apply.bind(manager.cluster);
  manager.cluster.apply = async (request) => {
    if (!textAt(request.body, "data", "x")?.startsWith("b-")) return apply(request);
    throw new ClusterError("invalid", "x is not allowed");
  };
  const changes = { "clusters/prod/db.yaml": helmRelease("db", { values: { x: "b-${TOKEN}" } }) };
  const { comment } = await preview(changes, SECRET, manager);
  expect(comment).toContain("**Not verified:**");
  expect(comment).not.toContain("held");
});
