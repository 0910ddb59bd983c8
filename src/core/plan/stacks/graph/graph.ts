import { compileHealth } from "../../../config/health-rules.ts";
import { formatLocation } from "../../../manifests/manifest.ts";
import { uniqueBy } from "../../../model/base/collections.ts";
import { Memos, once } from "../../../model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { cycleProblemsOf } from "../../../rollout/graph/graph.ts";
import { indexManifests } from "../../../rollout/graph/input.ts";
import type { Cycle, Edge } from "../../../rollout/graph/model/edge.ts";
import type { CyclicComponent } from "../../../rollout/graph/order/tiers.ts";
import { joinCalls } from "./calls.ts";
import { findCyclesAcrossStacks } from "./cycles.ts";
import {
  chooseDefinition,
  type Definition,
  definitionOf,
  modeIn,
  type RenderedStack,
} from "./definition.ts";
import { findDuplicates } from "./duplicates.ts";
import type { GraphFinding } from "./finding.ts";
import { findIneffectiveOrder, hasAfterAnnotation } from "./ineffective-order.ts";
import { findReversedEdges, type OutgoingEdge } from "./stack-order.ts";
import { findMisspelledTarget } from "./targets.ts";
import { findBlindGates, findClosedGates } from "./versions.ts";

/** What the graphs of several stacks show together. Each stack's own errors are not repeated. */
export interface JoinedGraph {
  readonly outgoing: readonly OutgoingEdge[];
  /** By stack: its inferred edges, with those into other stacks. They give no finding. */
  readonly findCalls: () => ReadonlyMap<string, readonly Edge[]>;
  /** The stack that defines an object. */
  readonly stackOf: (key: ObjectKey) => string | undefined;
  /** The cycles through more than one stack. */
  readonly cycles: readonly Cycle[];
  readonly findings: readonly GraphFinding[];
  /** The version gates that cannot see. They are apart from `findings`, because a plan has them already. */
  readonly findBlindGates: () => readonly GraphFinding[];
}

type Definitions = ReadonlyMap<ObjectKey, readonly Definition[]>;

/**
 * Joins the graphs of stacks that share a cluster, and finds cycles, duplicates, misspelled targets,
 * annotations that order nothing, and version gates that cannot open. Pass only stacks whose names and versions the reader may see.
 *
 * @param isComplete False if some stack, or a part of one, is missing. A target may then be there.
 */
export function joinGraphs(stacks: readonly RenderedStack[], isComplete: boolean): JoinedGraph {
  const memos = new Memos();
  const all = stacks.flatMap((stack) =>
    stack.desired.manifests.flatMap((each) => definitionOf(stack, each, memos) ?? []),
  );
  const definitions = Map.groupBy(all, ({ manifest }) => objectKey(manifest.id));
  const outgoing = stacks.flatMap((each) => listOutgoingEdges(each, definitions));
  const components = findCyclesAcrossStacks(
    outgoing.map(({ edge }) => objectKey(edge.target)),
    (key) => {
      const definition = chooseDefinition(definitions.get(key) ?? []);
      return definition && { stack: definition.stack.config.name, edges: definition.edges };
    },
  );
  const objects = once(() =>
    indexManifests({ manifests: all.map(({ manifest }) => manifest), associations: [] }),
  );
  function findTarget(edge: Edge, dependent: Definition): Definition | undefined {
    const candidates = definitions.get(objectKey(edge.target)) ?? [];
    return (
      candidates.find(({ stack }) => stack === dependent.stack) ?? chooseDefinition(candidates)
    );
  }
  function checkEdge(edge: Edge, dependent: Definition): readonly GraphFinding[] {
    const key = objectKey(edge.target);
    const target = findTarget(edge, dependent);
    if (target !== undefined) return findClosedGates(edge, dependent, target);
    const isMissing = isComplete && !definitions.has(key) && edge.target.kind !== "Namespace";
    if (!isMissing) return [];
    const place = { key: objectKey(edge.dependent), stacks: [dependent.stack.config.name] };
    return findMisspelledTarget(edge, dependent.manifest, objects())
      .map((each): GraphFinding => ({ kind: "target", ...place, ...each }))
      .filter((each) => isNew(each, dependent));
  }
  const isCertain = isComplete && stacks.every(({ lacksInputs }) => lacksInputs !== true);
  function checkOrder(definition: Definition): readonly GraphFinding[] {
    const { edges, manifest, stack } = definition;
    const { config, desired } = stack;
    if (!hasAfterAnnotation(manifest.body) || modeIn(definition) === "off") return [];
    const rules = { ...compileHealth(config.health), unknownVersion: config.gates.unknownVersion };
    const others = { find: objects, isComplete: () => isCertain };
    const place = { key: objectKey(manifest.id), stacks: [config.name] };
    return findIneffectiveOrder({ manifest, edges, desired, rules, others }).map((problem) => ({
      kind: "order",
      severity: "error",
      ...place,
      problem,
    }));
  }
  return {
    outgoing,
    findCalls: () => joinCalls(stacks.map(({ config, desired: { graph } }) => ({ config, graph }))),
    stackOf: (key) => findStack(key, definitions),
    cycles: components.flatMap(({ cycles }) => cycles),
    findings: [
      ...[...definitions.values()].filter(({ length }) => length > 1).flatMap(findDuplicates),
      ...components.flatMap((each) => describeComponent(each, definitions)),
      ...findReversedEdges(outgoing, stacks),
      ...all.flatMap((each) => each.edges.flatMap((edge) => checkEdge(edge, each))),
      ...all.flatMap(checkOrder),
    ],
    findBlindGates: () =>
      uniqueBy(
        all.flatMap((each) =>
          each.edges.flatMap((edge) => findBlindGates(edge, each, findTarget(edge, each))),
        ),
        ({ problem }) => problem.what,
      ),
  };
}

function listOutgoingEdges(
  { config, desired: { graph } }: RenderedStack,
  definitions: Definitions,
): readonly OutgoingEdge[] {
  return graph.edges.flatMap((edge) => {
    const key = objectKey(edge.target);
    if (graph.tiers.has(key)) return [];
    return { edge, stack: config.name, targetStack: findStack(key, definitions) };
  });
}

function findStack(key: ObjectKey, definitions: Definitions): string | undefined {
  const candidates = definitions.get(key) ?? [];
  return (chooseDefinition(candidates) ?? candidates[0])?.stack.config.name;
}

function describeComponent(
  component: CyclicComponent,
  definitions: Definitions,
): readonly GraphFinding[] {
  const members = new Map(
    component.members.map((key) => [key, chooseDefinition(definitions.get(key) ?? [])]),
  );
  const names = [
    ...new Set([...members.values()].flatMap((each) => each?.stack.config.name ?? [])),
  ];
  return cycleProblemsOf(component).flatMap(({ key, problem }) => {
    const member = members.get(key);
    if (member === undefined) return [];
    const finding: GraphFinding = {
      kind: "cycle",
      severity: "error",
      key,
      stacks: [member.stack.config.name, ...names],
      problem: { where: formatLocation(member.manifest.location), ...problem },
    };
    return isNew(finding, member) ? finding : [];
  });
}

/** Whether the graph of the object's own stack lacks the finding. */
function isNew({ key, problem }: GraphFinding, { stack }: Definition): boolean {
  const { refused, warnings } = stack.desired.graph;
  return ![...(refused.get(key) ?? []), ...warnings].some(({ what }) => what === problem.what);
}
