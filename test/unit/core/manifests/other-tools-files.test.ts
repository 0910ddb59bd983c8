import { expect, test } from "vitest";
import { checkOverrideFile } from "../../../../src/core/manifests/files/argocd-files.ts";
import { findFluxExclusions } from "../../../../src/core/manifests/files/flux-exclusions.ts";

test.each([
  [{}, "app/.circleci/a.yaml", ".circleci/"],
  [{}, "app/cloudbuild.yaml", "cloudbuild.yaml"],
  [{}, "app/my-cloudbuild.yaml", undefined],
  [{ ".sourceignore": "!.github/" }, ".github/a.yaml", undefined],
  [{ ".sourceignore": "# a.yaml\r\n\r\n*.yaml\r\n" }, "app/a.yaml", "*.yaml"],
  [{ ".sourceignore": "[ab].yaml" }, "app/b.yaml", "[ab].yaml"],
  [{ ".sourceignore": "/*\n!/apps/prod/" }, "apps/prod/a.yaml", undefined],
  [{ ".sourceignore": "/*\n!/apps/prod/" }, "apps/test/a.yaml", "/*"],
  [{ "app/.sourceignore": "/a.yaml" }, "app/a.yaml", "/a.yaml"],
  [{ "app/.sourceignore": "a.yaml" }, "application/a.yaml", undefined],
  [{ "app/.sourceignore": "!a.yaml", ".sourceignore": "a.yaml" }, "app/a.yaml", undefined],
])("with the files %j, the Flux pattern that excludes %s is %s", (files, path, pattern) => {
  expect(findFluxExclusions([path], new Map(Object.entries(files))).get(path)?.pattern).toBe(
    pattern,
  );
});

test.each([
  ["kustomize: {images: ['web:2']}", "kustomization.yaml"],
  ["helm: {releaseName: web}", "helm settings"],
  ["kustomize: [", "the manifests"],
  ["# nothing yet", undefined],
  ["kustomize: {images: []}", undefined],
  ["targetRevision: main", undefined],
])(
  "for the Argo CD override file %j, the error, if any, advises using: %s",
  (text, destination) => {
    expect(checkOverrideFile(".argocd-source.yaml", text).map(({ expected }) => expected)).toEqual(
      [destination]
        .filter((each) => each !== undefined)
        .map((each): unknown => expect.stringContaining(each)),
    );
  },
);
