import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { Plan } from "../../../../../src/core/plan/model/plan.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NOW_MS,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// The backend is the Deployment that serves the webhook.
const BACKEND = "Deployment.apps/shop/policy";
const SETTINGS = "ConfigMap/shop/settings";
const service = manifest("Service/shop/policy", { spec: "{selector: {app: policy}}" });

function backend(version: string): Manifest {
  const pod = `{containers: [{name: a, image: "a:${version}"}], volumes: [{name: a, configMap: {name: settings}}]}`;
  return manifest(BACKEND, {
    labels: { app: "policy" },
    spec: `{replicas: 0, selector: {matchLabels: {app: policy}}, template: {metadata: {labels: {app: policy}}, spec: ${pod}}}`,
  });
}

function rulesYaml(resources: string, operations = "UPDATE"): string {
  return `rules: [{apiGroups: [apps], apiVersions: [v1], operations: [${operations}], resources: [${resources}]}]`;
}

function selectorYaml(field: string, key: string, operator: string, values: string): string {
  return `${field}Selector: {matchExpressions: [{key: ${key}, operator: ${operator}, values: [${values}]}]}`;
}

/**
 * A webhook configuration with one webhook per entry of `changes`. An entry is the YAML of the
 * fields that differ from the defaults.
 */
function webhookConfiguration(changes: readonly string[], after?: string): Manifest {
  const webhooks = changes.map(
    (change): JsonObject => ({
      name: "policy.example.org",
      clientConfig: { service: { namespace: "shop", name: "policy" } },
      ...parse(`{${rulesYaml("deployments, statefulsets")}}`),
      ...parse(`{${change}}`),
    }),
  );
  return manifest("ValidatingWebhookConfiguration.admissionregistration.k8s.io/policy", {
    extraFields: JSON.stringify({ webhooks }),
    ...(after === undefined ? {} : { after }),
  });
}

interface Scenario {
  readonly before: readonly Manifest[];
  readonly after: readonly Manifest[];
  /** The object whose write failed on the webhook. */
  readonly rejected?: Manifest;
  readonly attempts?: number;
  readonly isBackendStarting?: boolean;
}

/** The plan of a commit that upgrades the backend. */
function planOf({
  before,
  after,
  rejected,
  attempts = 1,
  isBackendStarting = false,
}: Scenario): Plan {
  const oldManifests = [service, backend("1"), ...before];
  const conditions = [{ type: "Available", status: isBackendStarting ? "False" : "True" }];
  const live = oldManifests.map((each) =>
    each.id.kind === "Deployment"
      ? withStatus(appliedAt(each), { observedGeneration: 1, conditions })
      : appliedAt(each),
  );
  const message =
    'failed calling webhook "policy.example.org": Post "https://policy.shop.svc:443/": EOF';
  const writeError = { code: "webhook-failed", message, retry: "after-wait" } as const;
  const refused = rejected && {
    desiredHash: hashOf(rejected),
    error: writeError,
    attempts,
    retryAtMs: NOW_MS + 1,
  };
  const history = historyOf({
    [rejected?.id.kind === "ConfigMap" ? SETTINGS : BACKEND]: { refused },
  });
  const git = [service, backend("2"), ...after];
  return planWithQueryResults(snapshotOf({ git, before: oldManifests, live, history })).plan;
}

function isWebhookApplied({ objects }: Plan): boolean {
  return objects.some(({ ref, step }) => ref.id.kind.startsWith("Valid") && step !== undefined);
}

function deadlocksOf({ objects }: Plan): readonly string[] {
  return objects.flatMap(({ conditions }) =>
    conditions.flatMap(({ type, message }) => (type === "Deadlock" ? [message] : [])),
  );
}

const NAME_LABEL = "kubernetes.io/metadata.name";
const BACKEND_EXEMPTION = selectorYaml("object", "app", "NotIn", "policy");
const MATCH_CONDITION = 'matchConditions: [{name: a, expression: "false"}]';

describe("a change of a webhook configuration, while its backend is upgraded", () => {
  // Columns: the change, when it is applied before the backend, the old fields, and the new fields
  // per webhook. `when rejected` means only after the webhook has rejected the backend's write.
  test.each<[string, "always" | "when rejected" | "never", string, readonly string[]]>([
    ["an object selector", "always", "", [BACKEND_EXEMPTION]],
    [
      "a namespace selector",
      "always",
      "",
      [selectorYaml("namespace", NAME_LABEL, "NotIn", "shop")],
    ],
    [
      "more exempt values",
      "always",
      selectorYaml("object", "app", "NotIn", "a"),
      [selectorYaml("object", "app", "NotIn", "a, b")],
    ],
    ["fewer resources", "always", "", [rulesYaml("statefulsets")]],
    ["no wildcards", "always", rulesYaml('"*"', '"*"'), [rulesYaml("statefulsets")]],
    ["a match condition", "always", "", [MATCH_CONDITION]],
    ["failing open", "always", "", ["failurePolicy: Ignore"]],
    ["other resources", "when rejected", "", [rulesYaml("daemonsets")]],
    ["another operation", "when rejected", "", [rulesYaml("deployments", "CREATE")]],
    [
      "another namespace",
      "when rejected",
      `namespaceSelector: {matchLabels: {${NAME_LABEL}: shop}}`,
      [`namespaceSelector: {matchLabels: {${NAME_LABEL}: other}}`],
    ],
    [
      "another match condition",
      "when rejected",
      MATCH_CONDITION.replace("false", "true"),
      [MATCH_CONDITION],
    ],
    [
      "another port",
      "when rejected",
      "",
      ["clientConfig: {service: {namespace: shop, name: policy, port: 8443}}"],
    ],
    ["more resources", "never", "", [rulesYaml('"*"')]],
    ["a subresource", "never", rulesYaml('"*"'), [rulesYaml('"*", deployments/scale')]],
    [
      "an exemption with more resources",
      "never",
      "",
      [`${BACKEND_EXEMPTION}, ${rulesYaml('"*"')}`],
    ],
    ["an exemption with a new webhook", "never", "", [BACKEND_EXEMPTION, "name: new.example.org"]],
    ["a dropped selector", "never", "objectSelector: {matchLabels: {app: policy}}", [""]],
    ["failing closed", "never", "failurePolicy: Ignore", [""]],
  ])("a change to %s is applied before the backend: %s", (_what, goesFirst, before, after) => {
    const scenario = {
      before: [webhookConfiguration([before])],
      after: [webhookConfiguration(after)],
    };
    const plans = [planOf(scenario), planOf({ ...scenario, rejected: backend("2") })];
    expect(plans.map(isWebhookApplied)).toEqual([goesFirst === "always", goesFirst !== "never"]);
    expect(plans.map((each) => deadlocksOf(each).length)).toEqual([
      0,
      goesFirst === "never" ? 1 : 0,
    ]);
  });

  test("an exemption with lockstep.dev/after waits for the backend, unless the webhook rejects the backend's write", () => {
    const scenario = {
      before: [webhookConfiguration([""])],
      after: [webhookConfiguration([BACKEND_EXEMPTION], BACKEND)],
    };
    expect(isWebhookApplied(planOf(scenario))).toBe(false);
    expect(isWebhookApplied(planOf({ ...scenario, rejected: backend("2") }))).toBe(true);
  });
});

describe("a webhook that rejects the repair of its backend", () => {
  const unchanged = { before: [webhookConfiguration([""])], after: [webhookConfiguration([""])] };

  test("is also a deadlock if it rejects an object that the backend waits for", () => {
    const old = manifest(SETTINGS, { extraFields: "data: {a: old}" });
    const rejected = manifest(SETTINGS, { extraFields: "data: {a: new}" });
    const scenario = { before: [...unchanged.before, old], after: [...unchanged.after, rejected] };
    expect(deadlocksOf(planOf({ ...scenario, rejected }))).toEqual([
      expect.stringContaining(`rejects ${SETTINGS}, which holds ${BACKEND}`),
    ]);
  });

  test("is a deadlock only from the sixth attempt if the backend is still starting", () => {
    const scenario = { ...unchanged, rejected: backend("2"), isBackendStarting: true };
    expect(deadlocksOf(planOf({ ...scenario, attempts: 5 }))).toEqual([]);
    expect(deadlocksOf(planOf({ ...scenario, attempts: 6 }))).toHaveLength(1);
  });

  test("is recognised by its address if its configuration is not in the stack", () => {
    expect(deadlocksOf(planOf({ before: [], after: [], rejected: backend("2") }))).toEqual([
      expect.stringContaining("kubectl get validatingwebhookconfigurations"),
    ]);
  });

  test("is pruned without waiting for the backend", () => {
    const plan = planOf({ ...unchanged, after: [], rejected: backend("2") });
    expect(plan.orphans.map(({ action }) => action)).toEqual(["prune"]);
    expect(deadlocksOf(plan)).toEqual([]);
  });
});

// An unavailable APIService may block the rollout, so its prune does not wait for the rollout.
test.each([
  ["False", "prune"],
  ["True", "hold"],
])(
  "if an APIService that was removed from Git has Available=%s during a rollout, the action is %s",
  (status, action) => {
    const api = manifest("APIService.apiregistration.k8s.io/v1.sea.example");
    const conditions = [{ type: "Available", status }];
    const live = [appliedAt(backend("1")), withStatus(appliedAt(api), { conditions })];
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [backend("2")], before: [backend("1"), api], live }),
    );
    expect(plan.orphans.map((each) => each.action)).toEqual([action]);
  },
);

test.each([
  ["APIService.apiregistration.k8s.io/v1.sea.example", "", "kubectl delete apiservice v1.sea."],
  [
    "CustomResourceDefinition.apiextensions.k8s.io/boats.sea.example",
    "names: {kind: Boat}, conversion: {strategy: Webhook}",
    "kubectl patch crd boats.sea.example",
  ],
])(
  "if the prune of %s is held because its own API is down, the reason names the command that unblocks it",
  (id, spec, command) => {
    const unavailableApi = manifest(id, { spec: `{group: sea.example, ${spec}}` });
    const unprotected = new Set(["CustomResourceDefinition.apiextensions.k8s.io"]);
    function reasonWith(kind: string): string | undefined {
      const snapshot = snapshotOf({
        git: [service],
        before: [service, unavailableApi],
        live: [service, unavailableApi].map((each) => appliedAt(each)),
        listFailed: { [kind]: "unavailable" },
        rules: { prune: { isEnabled: true, objectsMax: 10, percentMax: 20, unprotected } },
      });
      return planWithQueryResults(snapshot).plan.orphans[0]?.reason;
    }
    expect(reasonWith("Boat.sea.example")).toContain(command);
    expect(reasonWith("Car.road.example")).not.toContain("Deadlock");
  },
);
