import { describe, expect, test } from "vitest";
import { pathFromKeys } from "../../../../../src/core/catalogue/expression/expression.ts";
import {
  declaredVersion,
  isScaledToZero,
} from "../../../../../src/core/rollout/graph/declared-version.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";
import { liveObject } from "../../../../support/rollout/builders.ts";
import { parseTable } from "../../../../support/runner/parse-table.ts";

function templateVersion(template: string): string {
  const body = { ...liveObject("Deployment.apps/shop/x"), spec: { template: yaml(template) } };
  return declaredVersion(body, new Map()) ?? "none";
}

describe("declaredVersion of an image", () => {
  test.each(
    parseTable(`
    app:9.1.0                             | 9.1.0
    registry:5000/team/app:9.1.0          | 9.1.0
    registry:5000/team/app                | none
    app                                   | none
    registry:5000/team/app@sha256:aa      | sha256:aa
    registry:5000/team/app:9.1.0@sha256:a | 9.1.0
    app:latest                            | latest
    `),
  )("the image %s declares the version %s", (image = "", expected = "") => {
    expect(templateVersion(`{spec: {containers: [{name: a, image: "${image}"}]}}`)).toBe(expected);
  });
});

describe("declaredVersion of a pod template: annotation, then label, then image", () => {
  const containers = `spec: {containers: [{name: a, image: "a:1.0.0"}, {name: b, image: "b:2.0.0"}]}`;
  test.each([
    ["the image of the first container", `{${containers}}`, "1.0.0"],
    [
      "the image of the default container",
      `{metadata: {annotations: {kubectl.kubernetes.io/default-container: b}}, ${containers}}`,
      "2.0.0",
    ],
    [
      "the first container if the default container does not exist",
      `{metadata: {annotations: {kubectl.kubernetes.io/default-container: c}}, ${containers}}`,
      "1.0.0",
    ],
    [
      "the label wins over the image",
      `{metadata: {labels: {app.kubernetes.io/version: 3.0.0}}, ${containers}}`,
      "3.0.0",
    ],
    [
      "an empty label is ignored",
      `{metadata: {labels: {app.kubernetes.io/version: ""}}, ${containers}}`,
      "1.0.0",
    ],
    [
      "the annotation wins over the label",
      `{metadata: {annotations: {lockstep.dev/version: 4.0.0}, labels: {app.kubernetes.io/version: 3.0.0}}, ${containers}}`,
      "4.0.0",
    ],
    ["no version without containers", "{spec: {containers: []}}", "none"],
  ])("%s", (_name, template, expected) => {
    expect(templateVersion(template)).toBe(expected);
  });
});

describe("declaredVersion by kind", () => {
  const pod = `{containers: [{name: a, image: "a:1.0.0"}]}`;
  const paths = new Map([
    [
      "Db.example.com",
      {
        declared: pathFromKeys(["spec", "image", "tag"]),
        running: pathFromKeys(["status", "tag"]),
      },
    ],
  ]);
  test.each([
    ["Pod/n/x", `{spec: ${pod}}`, "1.0.0"],
    ["Job.batch/n/x", `{spec: {template: {spec: ${pod}}}}`, "1.0.0"],
    ["CronJob.batch/n/x", `{spec: {jobTemplate: {spec: {template: {spec: ${pod}}}}}}`, "1.0.0"],
    ["Kibana.kibana.k8s.elastic.co/n/x", `{spec: {version: 9.1.0}}`, "9.1.0"],
    ["Db.example.com/n/x", `{spec: {version: 9.1.0, image: {tag: "2.0"}}}`, "2.0"],
    // The spec.template of a SealedSecret describes a Secret, not a pod.
    [
      "SealedSecret.bitnami.com/n/x",
      `{spec: {template: {metadata: {labels: {app.kubernetes.io/version: 1.0.0}}}}}`,
      "none",
    ],
    ["ConfigMap/n/x", "{}", "none"],
    ["Deployment.apps/n/x", "{}", "none"],
  ])("%s %s declares the version %s", (id, fields, expected) => {
    expect(declaredVersion(liveObject(id, fields), paths) ?? "none").toBe(expected);
  });
});

describe("isScaledToZero", () => {
  test.each([
    ["Deployment.apps/n/x", "{spec: {replicas: 0}}", true],
    ["Deployment.apps/n/x", "{spec: {}}", false],
    ["Kibana.kibana.k8s.elastic.co/n/x", "{spec: {count: 0}}", true],
    ["Kibana.kibana.k8s.elastic.co/n/x", "{spec: {count: 1}}", false],
    ["Thing.example.com/n/x", "{spec: {count: 0}}", false],
  ])("%s %s is scaled to zero: %s", (id, fields, expected) => {
    expect(isScaledToZero(liveObject(id, fields))).toBe(expected);
  });
});
