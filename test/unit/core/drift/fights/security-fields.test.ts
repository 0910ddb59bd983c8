import { expect, test } from "vitest";
import { affectsSecurity } from "../../../../../src/core/drift/fights/security-fields.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import { idFrom } from "../../../../support/plan/graph-builders.ts";

const POD = "/spec/template/spec";

test.each<{
  readonly id: string;
  readonly path: string;
  readonly live?: Json;
  readonly desired?: Json;
  readonly isExempt: boolean;
}>([
  { id: "Role.rbac.authorization.k8s.io/shop/a", path: "/rules", isExempt: true },
  { id: "ClusterRoleBinding.rbac.authorization.k8s.io/a", path: "", isExempt: true },
  { id: "ValidatingAdmissionPolicy.admissionregistration.k8s.io/a", path: "/spec", isExempt: true },
  {
    id: "MutatingWebhookConfiguration.admissionregistration.k8s.io/a",
    path: "/metadata/labels/x",
    isExempt: true,
  },
  { id: "NetworkPolicy.networking.k8s.io/shop/a", path: "/spec/ingress", isExempt: true },
  { id: "CiliumNetworkPolicy.cilium.io/shop/a", path: "/spec/egress", isExempt: true },
  { id: "Deployment.apps/shop/a", path: `${POD}/containers/[name=web]/image`, isExempt: true },
  { id: "Deployment.apps/shop/a", path: `${POD}/securityContext/runAsUser`, isExempt: true },
  {
    id: "CronJob.batch/shop/a",
    path: "/spec/jobTemplate/spec/template/spec/initContainers/[name=web]/securityContext",
    isExempt: true,
  },
  {
    id: "Deployment.apps/shop/a",
    path: `${POD}/containers/[name=miner]`,
    live: { name: "miner", image: "miner:1" },
    isExempt: true,
  },
  {
    id: "Elasticsearch.elasticsearch.k8s.elastic.co/shop/a",
    path: "/spec/nodeSets",
    desired: [{ podTemplate: { spec: { containers: [{ securityContext: {} }] } } }],
    isExempt: true,
  },
  { id: "Deployment.apps/shop/a", path: "/spec/replicas", live: 5, isExempt: false },
  { id: "Deployment.apps/shop/a", path: "", isExempt: false },
  { id: "ConfigMap/shop/a", path: "/data/image", live: "x", isExempt: false },
  { id: "ConfigMap/shop/a", path: "/data", live: { image: "x" }, isExempt: false },
  { id: "Deployment.apps/shop/a", path: "/metadata/labels/image", live: "x", isExempt: false },
])(
  "reverts of $id $path continue despite onBudget: stop: $isExempt",
  ({ id, path, live, desired, isExempt }) => {
    expect(affectsSecurity({ id: idFrom(id), path, live, desired })).toBe(isExempt);
  },
);
