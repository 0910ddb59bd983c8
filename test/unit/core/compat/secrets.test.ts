// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject

import { expect, test } from "vitest";
import { parseRendered } from "../../../../src/agent/source/render/parsing.ts";
import { openSourceCache } from "../../../../src/agent/source/render/source-cache.ts";
import { resolveInputs } from "../../../../src/agent/source/resolved-inputs.ts";
import { readToolObject, TOOLS } from "../../../../src/core/compat/tools/tools.ts";
import { readDataObject } from "../../../../src/core/manifests/inputs/data-objects.ts";
import type { Variables } from "../../../../src/core/manifests/inputs/variables/substitution.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import type { RenderedFile } from "../../../../src/core/manifests/render/rendered-file.ts";
import { helmRelease, kustomization } from "../../../support/agent/flux-inputs.ts";
import { slowList } from "../../../support/manifests/slow-list.ts";

/**
 * Reads a Flux object. Returns the secret values in its Helm values, variables and patches, and the
 * fields that are rejected because a secret is not allowed in them.
 */
async function secretsAndRejectedFields(file: Omit<RenderedFile, "path">, variables?: Variables) {
  const parsed = await parseRendered({ ...file, path: "a.yaml" }, openSourceCache(), variables);
  const [manifest] = parsed.ok ? parsed.value.manifests : [];
  const { secrets = [], problems = [] } = (manifest &&
    readToolObject(manifest, [TOOLS.flux], "shop")) ?? { secrets: ["unread"] };
  return { secrets, fields: problems.map(({ what }) => what.replace(/ .*/, "")) };
}

const VARIABLES = {
  values: { DOMAIN: "a.example", LIST: "[x, y1]", NAME: "db" },
  secretNames: ["DOMAIN", "LIST"],
};

test.each([
  [
    { values: { host: "${NAME}.${DOMAIN}", tls: "${DOMAIN/./-}-tls" } },
    ["a.example", "a-example"],
    [],
  ],
  [{ values: { list: "${LIST}" } }, ["[x, y1]", "x", "y1"], []],
  [{ values: { "${DOMAIN}": 1 }, releaseName: "${NAME}" }, ["a.example"], []],
  [{ interval: "${DOMAIN}", releaseName: "a.example" }, [], []],
  [{ targetNamespace: "${DOMAIN/./-}" }, [], ["spec.targetNamespace"]],
  [{ "${DOMAIN}": 1 }, [], ["spec"]],
])(
  "the variables in %j give the secrets %j and the rejected fields %j",
  async (spec, secrets, fields) => {
    expect(await secretsAndRejectedFields({ text: helmRelease("db", spec) }, VARIABLES)).toEqual({
      secrets,
      fields,
    });
  },
);

test.each([
  [{ values: { a: "${UNKNOWN}" }, releaseName: "${UNKNOWN:=db}" }, []],
  [{ releaseName: "${UNKNOWN}" }, ["spec.releaseName"]],
])(
  "if variables cannot be read from a cluster, %j has the rejected fields %j",
  async (spec, fields) => {
    const variables = { ...VARIABLES, isIncomplete: true };
    expect(await secretsAndRejectedFields({ text: helmRelease("db", spec) }, variables)).toEqual({
      secrets: [],
      fields,
    });
  },
);

test.each([
  ["a secret in spec.values", helmRelease("db", { values: { a: "hunter2" } }), ["hunter2"], []],
  ["a secret in spec.path", kustomization("db", { path: "x/hunter2" }), [], ["spec.path"]],
  [
    "an unused secret, beside a name that looks like a checksum",
    helmRelease("db", { releaseName: "f".repeat(40) }),
    [],
    [],
  ],
  [
    "a name that is also in Git unencrypted",
    kustomization("postgres", { postBuild: { substitute: { A: "postgres" } } }),
    [],
    [],
  ],
])(
  "finds the secrets and rejected fields of a build that decrypts %s",
  async (_, text, secrets, fields) => {
    const file = {
      text,
      isBuilt: true,
      secrets: ["hunter2", "postgres"],
      unencryptedSecrets: ["postgres"],
    };
    expect(await secretsAndRejectedFields(file)).toEqual({ secrets, fields });
  },
);

/** Each is within the limit on tokens, but not both. */
const LONG_SECRETS = {
  values: { A: `a: ${slowList(6000)}`, B: `b: ${slowList(6000)}` },
  secretNames: ["A", "B"],
};

test.each([
  [{ a: "${A}" }, []],
  [{ a: "${A}", b: "${B}" }, ["the secret values in HelmRelease db are too long to mask"]],
])("long secrets in the values %j give the errors %j", (values, expected) => {
  const parsed = parseFile({ path: "a.yaml", text: helmRelease("db", { values }) }, LONG_SECRETS);
  const [manifest] = parsed.ok ? parsed.value.manifests : [];
  const object = manifest && readToolObject(manifest, [TOOLS.flux], "shop");
  expect(object && (object.problems ?? []).map(({ what }) => what)).toEqual(expected);
});

test("all values of a ConfigMap are secret if its secrets are too long to read", () => {
  const data = { A: "${A}", B: "${B}", OTHER: "name: db" };
  const text = JSON.stringify({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a" },
    data,
  });
  const parsed = parseFile({ path: "a.yaml", text }, LONG_SECRETS);
  const [manifest] = parsed.ok ? parsed.value.manifests : [];
  const object = manifest && readDataObject(manifest, "shop");
  const source = { kind: "ConfigMap", name: "a" } as const;
  const valuesFrom = [{ ...source, valuesKey: "OTHER" }];
  const { secrets, variables } = resolveInputs(
    {
      namespace: "shop",
      helm: { releaseName: "db", valuesFiles: [], values: {}, valuesFrom },
      substitute: { vars: {}, from: [source] },
    },
    () => ({ state: "present", data: {}, ...object }),
  );
  expect(secrets).toContain("db");
  expect(variables?.ok && variables.value?.secretNames).toContain("OTHER");
});
