import { expect, test } from "vitest";
import { findDefinedApis } from "../../../../src/adapters/render/helm/crds.ts";

function crdText(firstSchema: string, secondSchema: string): string {
  return `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.org }
spec:
  versions:
    - schema:
        openAPIV3Schema:
${firstSchema}
      name: v1
      served: true
    - name: v2
      schema:
        openAPIV3Schema:${secondSchema}
      served: true
  group: example.org
  names: { kind: Widget }
`;
}

const APIS = ["v1", "v1/Widget", "v2", "v2/Widget"].map((each) => `example.org/${each}`);

test.each([
  ["is not parsed", crdText("          type: [unclosed\n\n          name: v0", " {}")],
  ["has an anchor", crdText("          items: &shared\n            type: object", " *shared")],
  ["has a comment at the margin", crdText("          a: b\n# note\n          c: d", " {}")],
])("a CRD whose schema %s defines its APIs", async (_, text) => {
  expect(await findDefinedApis([Buffer.from(text)])).toEqual(APIS);
});
