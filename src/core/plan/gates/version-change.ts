import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { labelOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { mayLowerMaxVersion, mayLowerMinVersion } from "../../rollout/gates/dependent-skew.ts";
import type { ResolvedEdge } from "../../rollout/gates/resolved-edge.ts";
import { declaredVersion } from "../../rollout/graph/declared-version.ts";
import { mayExceed, parseVersion } from "../../rollout/versions/version.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Announcement, VersionChange } from "../model/announcement.ts";
import { mayBeSecret } from "../stacks/graph/definition.ts";
import type { GatedWrite, WriteEdges } from "./edges.ts";

interface Subject {
  readonly item: ObjectState;
  readonly write: GatedWrite;
  readonly edges: WriteEdges;
  readonly context: PlanContext;
}

/**
 * Describes a write that raises a dependent of another stack's object, or lowers an object on which
 * another stack may depend. `undefined` for any other write.
 */
export function findVersionChange(subject: Subject): VersionChange | undefined {
  const { item, write, edges, context } = subject;
  const paths = context.snapshot.rules.versionPaths;
  const change = { self: edges.self, ...write };
  const lowers = item.manifest.hook?.isTask !== true && mayLowerMaxVersion(change, paths);
  const concernsAllStacks = lowers && mayLowerMinVersion(change, paths);
  const targets = edges.targets.filter(
    (each) => findOtherStacks(each, context).length > 0 && mayRaise(subject, each),
  );
  const otherEnds = lowers ? [...targets, ...edges.dependents] : targets;
  const stacks = otherEnds.flatMap((each) => findOtherStacks(each, context));
  if (stacks.length === 0 && !concernsAllStacks) return undefined;
  const version = findPublicVersion(subject);
  const announcement = {
    id: item.key,
    ...(version !== undefined && { version }),
    lowers,
    targets: targets.map(({ edge }) => ({ id: objectKey(edge.target), compare: edge.compare })),
  };
  return { announcement, stacks, concernsAllStacks };
}

/** Compares with the live spec, because the pods of a higher version may end while the write is under way. */
function mayRaise({ item: { live }, write, context }: Subject, { edge }: ResolvedEdge): boolean {
  const paths = context.snapshot.rules.versionPaths;
  const after = parseVersion(declaredVersion(write.body, paths));
  const before = parseVersion(live && declaredVersion(live, paths));
  return after !== undefined && (before === undefined || mayExceed(after, before, edge.compare));
}

/** The stacks that may write the other end of a `lockstep` edge: its owner, and the one that has it in Git. */
function findOtherStacks(
  { edge, endpoint }: ResolvedEdge,
  { snapshot }: PlanContext,
): readonly string[] {
  if (edge.gate.kind !== "lockstep" || edge.externalKind !== "") return [];
  const key = objectKey(endpoint.id);
  const owner = endpoint.rollout && labelOf(endpoint.rollout.object, CONTROL_KEYS.stack);
  const inGit = snapshot.desired.graph.tiers.has(key) ? undefined : snapshot.foreign?.find(key);
  return [owner, inGit?.stack].flatMap((name) =>
    name && name !== snapshot.rules.name ? name : [],
  );
}

/** The version of a revert is left out, because the secrets of an earlier manifest are not known here. */
function findPublicVersion({ item: { manifest }, write, context }: Subject): string | undefined {
  const paths = context.snapshot.rules.versionPaths;
  const text = parseVersion(declaredVersion(write.body, paths))?.text;
  const isInGit = text !== undefined && text === declaredVersion(manifest.body, paths);
  return isInGit && !mayBeSecret(text, manifest) ? text : undefined;
}

/** Whether the two writes together may leave the dependent above its target. */
export function wouldCauseSkew(dependent: Announcement, target: Announcement): boolean {
  const edge = dependent.targets.find(({ id }) => id === target.id);
  if (edge === undefined || !target.lowers) return false;
  const [raised, lowered] = [parseVersion(dependent.version), parseVersion(target.version)];
  return raised === undefined || lowered === undefined || mayExceed(raised, lowered, edge.compare);
}
