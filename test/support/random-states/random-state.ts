import { type Random, seededRandom } from "../../property/simulation/random.ts";
import { hasFeature } from "../cluster/server-features.ts";
import { configMapManifest, idIn } from "../manifests/kube-manifests.ts";
import { type ExpectedEdge, edgesOf, randomAfter } from "../plan/random-edges.ts";
import {
  OBJECT_TEMPLATES,
  type ObjectNames,
  type ObjectTemplate,
  type TemplateKind,
} from "./object-templates.ts";
import { admissionPolicy, customKind, namespaceObject } from "./prerequisite-templates.ts";
import { generateObject, pickWeighted, type Scenario, type StateObject } from "./random-object.ts";

/** A repository with two commits, and the cluster's content when the second one arrives. */
export interface RandomState {
  readonly seed: number;
  /** The stack's namespace, which is unique to this state. */
  readonly namespace: string;
  /** Whether the namespace exists before the stack does. */
  readonly hasNamespace: boolean;
  /** Lines of the stack's config. */
  readonly config: readonly string[];
  /** Whether the first commit is applied. */
  readonly hasHistory: boolean;
  /** The maximum number of passes for the first commit. A low number models a killed agent. */
  readonly passesMax: number;
  /** A user suspends the stack before the second commit. */
  readonly isSuspended: boolean;
  readonly members: readonly StateObject[];
  /** The dependencies between objects of the second commit. */
  readonly edges: readonly ExpectedEdge[];
}

const KIND_WEIGHTS: Readonly<Record<TemplateKind, number>> = {
  ConfigMap: 4,
  Secret: 1,
  Service: 2,
  ServiceAccount: 1,
  Deployment: 3,
  StatefulSet: 1,
  Job: 1,
  Role: 1,
  RoleBinding: 2,
  HorizontalPodAutoscaler: 1,
  PodDisruptionBudget: 1,
  NetworkPolicy: 1,
  Elasticsearch: 3,
  Kibana: 3,
  Gadget: 1,
};

/** The kind of the object that a manifest of each kind refers to. */
const REFERENCED_KINDS: Partial<Record<TemplateKind, TemplateKind>> = {
  Kibana: "Elasticsearch",
  RoleBinding: "Role",
  HorizontalPodAutoscaler: "Deployment",
  PodDisruptionBudget: "Deployment",
};

const CONFIG_WEIGHTS = {
  "apply: { preflight: true }": 12,
  "apply: { preflight: false }": 2,
  "gates: { unknownVersion: allow }": 1,
  "prune: { enabled: false }": 1,
  "prune: { limit: { objects: 1, percent: 20 } }": 1,
  "ownership: { allow: [{ manager: kubectl-edit }] }": 2,
  "mode: observe": 1,
  "mode: create-only": 1,
} as const;

const PASSES_MAX = 8;

/** Generates a seed's state. The namespace must be unused. */
export function generateState(seed: number, namespace: string): RandomState {
  const scenario = generateScenario(namespace, seededRandom(seed));
  const { random, members } = scenario;
  const edges: ExpectedEdge[] = [];
  if (!scenario.hasNamespace && random.chance(0.75)) {
    addObject(scenario, namespaceObject(namespace), "");
  }
  const count = 3 + random.int(6);
  for (let index = 0; index < count; index += 1) {
    const kind = pickKind(scenario);
    const template = OBJECT_TEMPLATES[kind](
      pickReferencedNames(scenario, `${kind.toLowerCase()}-${index}`),
    );
    edges.push(...addObject(scenario, template, namespace));
  }
  if (random.chance(0.3)) edges.push(...addSecondNamespace(scenario));
  if (random.chance(0.08)) edges.push(...addCustomKind(scenario));
  if (random.chance(0.06) && hasFeature("ValidatingAdmissionPolicy")) addPolicy(scenario);
  const { hasNamespace, hasHistory } = scenario;
  return {
    seed,
    namespace,
    hasNamespace,
    config: [pickWeighted(random, CONFIG_WEIGHTS)],
    hasHistory,
    passesMax: !scenario.isFaultFree && random.chance(0.2) ? 1 : PASSES_MAX,
    isSuspended: random.chance(0.04),
    members: [...members.values()],
    edges: edges.filter((edge) => edge.every((id) => members.get(id)?.after !== undefined)),
  };
}

function generateScenario(namespace: string, random: Random): Scenario {
  const hasHistory = random.chance(0.75);
  const hasNamespace = hasHistory || random.chance(0.5);
  const isFaultFree = hasHistory && random.chance(0.3);
  return { random, namespace, hasHistory, hasNamespace, isFaultFree, members: new Map() };
}

/** Picks a kind. If the object would have nothing to refer to, mostly picks the referenced kind. */
function pickKind(scenario: Scenario): TemplateKind {
  const kind = pickWeighted(scenario.random, KIND_WEIGHTS);
  const referencedKind = REFERENCED_KINDS[kind];
  if (referencedKind === undefined) return kind;
  return existingNamesOfKind(scenario, referencedKind).length > 0 || scenario.random.chance(0.3)
    ? kind
    : referencedKind;
}

function pickReferencedNames(scenario: Scenario, name: string): ObjectNames {
  return {
    name,
    workload: pickName(scenario, "Deployment"),
    configMap: pickName(scenario, "ConfigMap"),
    role: pickName(scenario, "Role"),
    elasticsearch: pickName(scenario, "Elasticsearch"),
  };
}

function pickName(scenario: Scenario, kind: TemplateKind): string {
  const [first, ...more] = existingNamesOfKind(scenario, kind);
  return first === undefined || scenario.random.chance(0.15)
    ? ""
    : scenario.random.pick([first, ...more]);
}

function existingNamesOfKind(
  { members, namespace }: Scenario,
  kind: TemplateKind,
): readonly string[] {
  return [...members.keys()].flatMap((id) => {
    const [type = "", objectNamespace, name = ""] = id.split("/");
    return type.split(".")[0] === kind && objectNamespace === namespace ? [name] : [];
  });
}

/** Adds an object; `namespace` is empty for a cluster-scoped one. */
function addObject(
  scenario: Scenario,
  template: ObjectTemplate,
  namespace: string,
): readonly ExpectedEdge[] {
  const id = idIn(namespace, template.body);
  const afterAnnotation = namespace === "" ? undefined : randomAfter(scenario);
  const stateObject = generateObject(scenario, template, afterAnnotation?.annotations ?? {});
  // Deleting a Namespace or CRD also deletes other objects, which is not modelled here.
  const skipsDelete = namespace === "" && stateObject.foreignChange.startsWith("delete");
  scenario.members.set(
    id,
    skipsDelete ? { ...stateObject, foreignChange: "nothing" } : stateObject,
  );
  if (namespace === "" || stateObject.after === undefined) return [];
  return edgesOf(id, stateObject.after, { after: afterAnnotation, namespace });
}

/** Adds a second Namespace, with a ConfigMap in it. */
function addSecondNamespace(scenario: Scenario): readonly ExpectedEdge[] {
  const secondNamespace = `${scenario.namespace}-inner`;
  const template = OBJECT_TEMPLATES.ConfigMap(pickReferencedNames(scenario, "inside"));
  const body = configMapManifest(
    "inside",
    { mode: "1", kept: "x" },
    { namespace: secondNamespace },
  );
  const scenarioWithoutNamespace = { ...scenario, hasNamespace: false };
  addObject(scenarioWithoutNamespace, namespaceObject(secondNamespace), "");
  return addObject(scenarioWithoutNamespace, { ...template, body }, secondNamespace);
}

/** A CRD with an object of its kind. */
function addCustomKind(scenario: Scenario): readonly ExpectedEdge[] {
  const { crd, object } = customKind(`${scenario.namespace}.example.com`);
  // `hasNamespace: false` keeps these objects from being created before the stack.
  const scenarioWithoutNamespace = { ...scenario, hasNamespace: false };
  addObject(scenarioWithoutNamespace, crd, "");
  const edges = addObject(scenarioWithoutNamespace, object, scenario.namespace);
  return [...edges, [idIn(scenario.namespace, object.body), idIn("", crd.body)]];
}

/**
 * Adds an admission policy in the second commit. The policy does not exist yet when that commit is
 * planned, so dry runs cannot predict what it rejects.
 */
function addPolicy(scenario: Scenario): void {
  for (const template of admissionPolicy(scenario.namespace)) {
    addObject({ ...scenario, hasHistory: false, hasNamespace: false }, template, "");
  }
}
