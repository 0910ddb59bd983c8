import { expect, test } from "vitest";
import { indexAutoscalers } from "../../../../../src/core/drift/unmanaged/autoscalers.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const HPA = "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler";
const KEDA = "apiVersion: keda.sh/v1alpha1\nkind: ScaledObject";

test.each([
  {
    what: "an autoscaler scales its target in its own namespace",
    text: `${HPA}\nmetadata: {name: a, namespace: shop}\nspec: {scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}`,
    lines: ["StatefulSet.apps/shop/db by HorizontalPodAutoscaler.autoscaling/shop/a"],
  },
  {
    what: "a target of a custom kind keeps its group",
    text: `${HPA}\nmetadata: {name: a, namespace: shop}\nspec: {scaleTargetRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: web}}`,
    lines: ["Rollout.argoproj.io/shop/web by HorizontalPodAutoscaler.autoscaling/shop/a"],
  },
  {
    what: "the target of a ScaledObject defaults to a Deployment",
    text: `${KEDA}\nmetadata: {name: a, namespace: shop}\nspec: {scaleTargetRef: {name: web}}`,
    lines: ["Deployment.apps/shop/web by ScaledObject.keda.sh/shop/a"],
  },
  {
    what: "a ScaledObject may name a kind without an apiVersion",
    text: `${KEDA}\nmetadata: {name: a, namespace: shop}\nspec: {scaleTargetRef: {kind: StatefulSet, name: db}}`,
    lines: ["StatefulSet.apps/shop/db by ScaledObject.keda.sh/shop/a"],
  },
  {
    what: "a HorizontalPodAutoscaler whose target has no kind scales nothing",
    text: `${HPA}\nmetadata: {name: a, namespace: shop}\nspec: {scaleTargetRef: {name: web}}`,
    lines: [],
  },
  {
    what: "a VerticalPodAutoscaler scales no replicas",
    text: "apiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\nmetadata: {name: a, namespace: shop}\nspec: {targetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}",
    lines: [],
  },
])("$what", ({ text, lines }) => {
  // The autoscaler is passed twice, and must be listed only once.
  const index = indexAutoscalers([yaml(text), yaml(text)]);
  expect(
    [...index].map(([target, autoscalers]) => `${target} by ${autoscalers.map(String).join(", ")}`),
  ).toEqual(lines);
});
