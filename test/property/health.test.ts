import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { describeFields } from "../../src/core/catalogue/expression/description.ts";
import { evaluateExpression } from "../../src/core/catalogue/expression/evaluation.ts";
import type { Expression } from "../../src/core/catalogue/expression/expression.ts";
import { parseExpression } from "../../src/core/catalogue/expression/parser.ts";
import type { Json, JsonObject } from "../../src/core/model/object/json.ts";
import { assessHealth } from "../../src/core/rollout/health/health.ts";
import { fingerprintProgress } from "../../src/core/rollout/health/progress.ts";
import { readVersions } from "../../src/core/rollout/versions/running.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

const KINDS = [
  ["v1", "Pod"],
  ["v1", "Namespace"],
  ["v1", "Service"],
  ["v1", "PersistentVolume"],
  ["v1", "PersistentVolumeClaim"],
  ["v1", "ReplicationController"],
  ["apps/v1", "Deployment"],
  ["apps/v1", "StatefulSet"],
  ["apps/v1", "DaemonSet"],
  ["apps/v1", "ReplicaSet"],
  ["batch/v1", "Job"],
  ["batch/v1", "CronJob"],
  ["autoscaling/v2", "HorizontalPodAutoscaler"],
  ["policy/v1", "PodDisruptionBudget"],
  ["apiregistration.k8s.io/v1", "APIService"],
  ["apiextensions.k8s.io/v1", "CustomResourceDefinition"],
  ["admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration"],
  ["kibana.k8s.elastic.co/v1", "Kibana"],
  ["example.com/v1", "Thing"],
] as const;

/** Field names that the health rules read, so that random values resemble real objects. */
const NAMES = [
  "metadata",
  "spec",
  "status",
  "conditions",
  "type",
  "reason",
  "message",
  "phase",
  "generation",
  "observedGeneration",
  "replicas",
  "updatedReplicas",
  "selector",
  "matchLabels",
  "template",
  "ownerReferences",
  "annotations",
  "cert-manager.io/inject-ca-from",
  "labels",
  "allocatedResourceStatuses",
  "webhooks",
  "clientConfig",
  "containerStatuses",
  "state",
  "waiting",
  "__proto__",
];

const { value } = fc.letrec<{ value: Json; list: Json[]; object: JsonObject }>((tie) => ({
  value: fc.oneof(
    { depthSize: "medium" },
    fc.constantFrom<Json>("True", "False", "Ready", "Available", "Failed", "Bound", "x", ""),
    fc.constantFrom<Json>(null, true, false, 0, 1, 2, -1, 1e20),
    tie("list"),
    tie("object"),
  ),
  list: fc.array(tie("value"), { maxLength: 3 }),
  object: fc
    .array(fc.tuple(fc.constantFrom(...NAMES), tie("value")), { maxLength: 5 })
    .map((members) => Object.fromEntries(members)),
}));

const body = fc.tuple(fc.constantFrom(...KINDS), value, value, value).map(
  ([[apiVersion, kind], metadata, spec, status]): JsonObject => ({
    apiVersion,
    kind,
    metadata,
    spec,
    status,
  }),
);

const CONDITIONS = [
  `status.phase == "Ready"`,
  "!(status.replicas >= spec.replicas) || !exists(status.conditions[0].type)",
  `status.conditions[type=Ready].status == "True" && !status.ready`,
  `metadata.generation == status.observedGeneration && status.phase != "Failed"`,
].map(parseCondition);

function parseCondition(text: string): Expression {
  const parsed = parseExpression(text);
  if (!parsed.ok) throw new Error(parsed.what);
  return parsed.value;
}

describe("health", () => {
  test("never throws on any JSON, and gives a message whenever an object is not ready", async () => {
    const healthInput = fc.record({
      object: body,
      pods: fc.array(body, { maxLength: 2 }),
      replicaSets: fc.array(body, { maxLength: 2 }),
      facts: fc.record({
        hasStatusSubresource: fc.boolean(),
        declaresObservedGeneration: fc.boolean(),
      }),
      readAtMs: fc.constant(0),
      freshness: fc.constant("fresh" as const),
      rule: fc.option(
        fc.record({
          ready: fc.option(fc.constantFrom(...CONDITIONS), { nil: undefined }),
          failed: fc.option(fc.constantFrom(...CONDITIONS), { nil: undefined }),
        }),
        { nil: undefined },
      ),
    });
    const options = { paths: new Map(), trust: "pods" } as const;
    await fc.assert(
      fc.property(healthInput, (generated) => {
        const verdict = assessHealth(generated);
        fingerprintProgress(generated, options);
        readVersions(generated, options);
        expect(verdict.kind === "ok" || verdict.message.length > 0).toBe(true);
      }),
      propertyRuns(2000, { sample: 1000 }),
    );
  });

  test("a condition on missing fields always evaluates to unknown", async () => {
    const emptyObject = { apiVersion: "example.com/v1", kind: "Thing", metadata: {} };
    const operators = fc.constantFrom("==", "!=", "<", "<=", ">", ">=");
    const leaf = fc.tuple(
      fc.constantFrom("status.a", "spec.b[0]", "status.c[type=x].d"),
      operators,
    );
    const { text } = fc.letrec<{ text: string }>((tie) => ({
      text: fc.oneof(
        { depthSize: "small" },
        leaf.map(([path, operator]) => `${path} ${operator} 1`),
        tie("text").map((inner) => `!(${inner})`),
        fc
          .tuple(tie("text"), fc.constantFrom("&&", "||"), tie("text"))
          .map(([left, logicalOperator, right]) => `(${left} ${logicalOperator} ${right})`),
      ),
    }));
    await fc.assert(
      fc.property(text, (generated) => {
        const parsed = parseExpression(generated);
        // Only expressions that are nested too deeply are rejected.
        const result = parsed.ok ? evaluateExpression(parsed.value, emptyObject) : "unknown";
        expect(result).toBe("unknown");
      }),
      propertyRuns(500),
    );
  });

  test("the expression parser never throws, and its result can be evaluated on any JSON", async () => {
    const piece = fc.constantFrom(
      ..."()[]!=<>&|.\"' \n-_a1é".split(""),
      "exists(",
      "status.",
      "&&",
      "||",
      "==",
      "[type=",
      "true",
    );
    const text = fc.oneof(
      fc.string({ unit: "binary" }),
      fc.array(piece, { maxLength: 40 }).map((all) => all.join("")),
    );
    await fc.assert(
      fc.property(text, value, (generated, object) => {
        const parsed = parseExpression(generated);
        const description = parsed.ok
          ? `${evaluateExpression(parsed.value, object)} ${describeFields(parsed.value, object)}`
          : parsed.what;
        expect(description.length).toBeGreaterThan(0);
        expect(description.length).toBeLessThan(5000);
      }),
      propertyRuns(2000, { sample: 1000 }),
    );
  });
});
