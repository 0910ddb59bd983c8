// Source: internal/controller/resourceset_controller.go in github.com/controlplaneio-fluxcd/flux-operator.

import { stringify } from "yaml";
import { withoutUnset } from "../../config/values/settings.ts";
import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { groupOf, kindKey } from "../../model/object/object-id.ts";
import { secondsOf } from "../durations.ts";
import { toStackName } from "../stack-name.ts";
import { type Mapping, type MappingContext, removalPolicyOf, type ToolObject } from "../tool.ts";
import {
  commonKeysOf,
  findReasonToKeepObjects,
  findStackName,
  findSuspendingSetting,
  toProgressDeadline,
} from "./deployable.ts";
import { refuse, trueIfAny } from "./keys.ts";
import { GROUPS, isFluxGroup, stackNameOf } from "./names.ts";
import { readsPullRequest } from "./pull-request-inputs.ts";
import { findInputs, type SetInputs } from "./resource-set-inputs.ts";
import { isMarked } from "./resource-set-objects.ts";
import { findClusterSources } from "./resource-set-sources.ts";
import { RESOURCE_SET_SPEC, type ResourceSetSpec, readSpec } from "./specs.ts";

/** As Go's YAML encoder writes. That decides which templates are quoted, and the depth for `nindent`. */
const AS_GO_WRITES = {
  version: "1.1",
  aliasDuplicateObjects: false,
  blockQuote: "literal",
  indentSeq: false,
  lineWidth: 0,
  singleQuote: true,
  sortMapEntries: true,
} as const;

/**
 * The set's stack and, if it depends on objects other than Flux's, a second stack that only checks
 * their health. A stack can wait only for another stack.
 */
export function stackNamesOfResourceSet({ id, body }: ToolObject): readonly string[] {
  const name = stackNameOf(id) ?? "";
  const needsObjects = listAt(body, "spec", "dependsOn").some(
    (each) => !isFluxDependency(textAt(each, "apiVersion") ?? "", textAt(each, "name") ?? ""),
  );
  return needsObjects ? [name, toStackName(`${name}-needs`)] : [name];
}

/** Flux's CRDs count too, because Lockstep runs their objects without them. */
function isFluxDependency(apiVersion: string, name: string): boolean {
  const group = groupOf(apiVersion);
  return isFluxGroup(group === "apiextensions.k8s.io" ? name.replace(/^\w+\./, "") : group);
}

export function mapResourceSet(object: ToolObject, name: string, context: MappingContext): Mapping {
  if (context.parent.children?.accept?.includes("ResourceSet.spec") === true) {
    return { type: "left-out", reason: "children.accept has ResourceSet.spec" };
  }
  const parsed = readSpec(object, RESOURCE_SET_SPEC);
  if (!parsed.ok) return { type: "invalid", problems: parsed.problems };
  const { id, body } = object;
  const [setName, ...needsNames] = stackNamesOfResourceSet(object);
  if (name !== setName) return mapNeeds(object, parsed.value);
  const inputs = findInputs(object, parsed.value, context);
  if (!inputs.ok) return { type: "invalid", problems: inputs.problems };
  const { resources, resourcesTemplate, dependsOn, ...others } = parsed.value;
  const templates = [
    ...resources.map((each) => stringify(each, AS_GO_WRITES)),
    resourcesTemplate ?? [],
  ].flat();
  const suspend = isMarked(body, "reconcile", "disabled");
  const set = {
    object,
    context,
    spec: { ...others, suspend, dependsOn: [], healthCheckExprs: [] },
  };
  const stacks = dependsOn.flatMap(
    ({ apiVersion, kind, namespace = id.namespace, name: other }) => {
      const group = groupOf(apiVersion);
      return (
        (isFluxGroup(group) && findStackName({ group, kind, namespace, name: other }, context)) ||
        []
      );
    },
  );
  const timeout = annotationOf(body, `${GROUPS.operator}/reconcileTimeout`);
  const { own, environments } = splitTemplates(templates, inputs.value);
  const copyFrom = findClusterSources(own.templates, own.inputs).filter(
    (each) => !object.secrets?.some((secret) => JSON.stringify(each).includes(secret)),
  );
  const suspension = suspend ? `${GROUPS.operator}/reconcile: disabled` : undefined;
  const location = { source: { path: "." }, namespace: id.namespace };
  const keys = {
    ...commonKeysOf(set, false),
    ...withoutUnset({
      dependsOn: [...new Set([...stacks, ...needsNames])],
      apply: withoutUnset({ force: trueIfAny(isMarked(body, "force", "enabled")) }),
      gates: timeout && { progressDeadline: toProgressDeadline(secondsOf(timeout) || 300) },
    }),
  };
  const values = {
    ...own,
    ...(environments && { environments: { ...environments, spec: { ...location, ...keys } } }),
  };
  return {
    type: "stack",
    spec: { ...location, resourceSet: { copyFrom }, helm: { values }, ...keys },
    ...removalPolicyOf(suspension ? `has ${suspension}` : findReasonToKeepObjects(set)),
    suspendedBy: suspension ?? findSuspendingSetting(set, false),
  };
}

/** The operator applies an object once if all pull requests give it. Here the set's own stack does. */
function splitTemplates(
  templates: readonly string[],
  { inputs, pullRequestProviders: providers }: SetInputs,
): {
  readonly own: { readonly templates: readonly string[]; readonly inputs: readonly JsonObject[] };
  readonly environments?: JsonObject;
} {
  if (providers.length === 0) return { own: { templates, inputs } };
  const shared = {
    templates: templates.filter((each) => !readsPullRequest(each)),
    inputs: providers.flatMap(({ rows }) => rows),
  };
  return {
    own: inputs.length > 0 ? { templates, inputs } : shared,
    environments: { providers, templates: templates.filter(readsPullRequest) },
  };
}

function mapNeeds(object: ToolObject, { dependsOn }: ResourceSetSpec): Mapping {
  const needed = dependsOn
    .filter(({ apiVersion, name }) => !isFluxDependency(apiVersion, name))
    .map((each) => ({ ...each, cel: each.ready === true ? each.readyExpr : "true" }));
  // A health rule covers a whole kind, so it tells the objects apart by name.
  const kinds = [
    ...Map.groupBy(needed, ({ apiVersion, kind }) => kindKey({ group: groupOf(apiVersion), kind })),
  ];
  const health = kinds.flatMap(([kind, group]) => {
    const hasDefault = group.some(({ cel }) => cel === undefined);
    if (hasDefault && group.every(({ readyExpr }) => readyExpr === undefined)) return [];
    const terms = group.map(
      ({ name, cel = "false" }) => `(metadata.name != ${JSON.stringify(name)} || (${cel}))`,
    );
    return { kind, cel: { current: terms.join(" && ") }, hasDefault };
  });
  const mixed = health.find(({ hasDefault }) => hasDefault);
  if (mixed !== undefined) {
    const phrase = `has a readyExpr for only some of its ${mixed.kind} dependencies`;
    return { type: "invalid", problems: refuse(object, phrase, "one for each").problems };
  }
  const healthChecks = needed.map(({ apiVersion, kind, namespace, name }) =>
    withoutUnset({ apiVersion, kind, namespace, name }),
  );
  return {
    type: "stack",
    spec: {
      source: { path: "." },
      namespace: object.id.namespace,
      resourceSet: {},
      gates: { healthChecks },
      health: health.map(({ kind, cel }) => ({ kind, cel })),
    },
    prunesOnRemoval: true,
  };
}
