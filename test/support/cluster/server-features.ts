import { type TestContext, TestRunner } from "vitest";
import { KUBERNETES_RELEASE, minorOf } from "../real/kubernetes-version.ts";

/** The first minor version of Kubernetes that enables each feature by default. */
const FIRST_MINOR = {
  "autoscaling/v2": 23,
  EphemeralContainers: 23,
  StatefulSetAutoDeletePVC: 27,
  StatefulSetStartOrdinal: 27,
  SelfSubjectReview: 28,
  SidecarContainers: 29,
  "apidiscovery.k8s.io/v2": 30,
  ValidatingAdmissionPolicy: 30,
  InPlacePodVerticalScaling: 33,
  // The test control plane turns it on before 1.36.
  MutatingAdmissionPolicy: 34,
};

type Feature = keyof typeof FIRST_MINOR;

/** Whether the selected control plane has a feature. */
export function hasFeature(feature: Feature): boolean {
  return minorOf(KUBERNETES_RELEASE) >= FIRST_MINOR[feature];
}

/** Skips the running test on a control plane without this feature. A concurrent test must pass its own `skip`. */
export function requireFeature(
  feature: Feature,
  skip: TestContext["skip"] | undefined = TestRunner.getCurrentTest()?.context.skip,
): void {
  if (!hasFeature(feature)) skip?.(`Kubernetes ${KUBERNETES_RELEASE} lacks ${feature}`);
}

/** The newest `apiVersion` of HorizontalPodAutoscaler. */
export const AUTOSCALING = hasFeature("autoscaling/v2") ? "autoscaling/v2" : "autoscaling/v2beta2";
