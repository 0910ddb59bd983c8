import { childProfilesOf } from "../catalogue/profiles/profiles.ts";
import { usesServerSideApply } from "../compat/argocd/sync-policy.ts";
import type { Successor } from "../drift/ownership/handover.ts";
import { type JsonObject, textAt } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { RecordedChild } from "../state/records/child-record.ts";
import { recordedDeclarationOf, restoreDeclaration } from "./settings/record.ts";
import type { StackTree } from "./tree.ts";

interface KnownStacks extends Pick<StackTree, "stacks" | "children"> {
  readonly recorded: readonly RecordedChild[];
}

/**
 * The Kustomization, HelmRelease or Application that each stack of a family stands for, by stack
 * name. A child that is not found in Git is known from its record.
 */
export function findSuccessors(root: string, known: KnownStacks): ReadonlyMap<string, Successor> {
  const recorded = known.recorded
    .filter((each) => each.root === root)
    .map((each) => restoreDeclaration(each)?.declaration ?? recordedDeclarationOf(each));
  const declared = known.stacks
    .filter(({ name, parent }) => (parent?.lineage[0] ?? name) === root)
    .flatMap(({ name }) => known.children.get(name)?.declarations ?? []);
  const successors = new Map<string, Successor>();
  for (const { name, tool, spec, object } of [...recorded, ...declared]) {
    if (tool === undefined) continue;
    const isServerSide = object !== undefined && usesServerSideApply(object.body);
    successors.set(name, { ...successorOf(tool.id, spec), isServerSide });
  }
  const rootSuccessor = findRootSuccessor(root, known, [...successors.values()]);
  return rootSuccessor === undefined ? successors : successors.set(root, rootSuccessor);
}

/** The object that declares a configured stack's folder. It need not be in Git. */
function findRootSuccessor(
  root: string,
  { stacks, children }: KnownStacks,
  descendants: readonly Successor[],
): Successor | undefined {
  const self = children.get(root)?.leftOut?.find(({ selfDeclaration }) => selfDeclaration);
  if (self !== undefined) return successorOf(self.id, self.selfSpec);
  const from = stacks.find(({ name }) => name === root)?.children?.from;
  const [kind, otherKind] = childProfilesOf(from).map(({ name }) => name);
  if (kind === undefined || otherKind !== undefined) return undefined;
  const otherOwners = descendants.flatMap((each) => (each.kind === kind && each.owner) || []);
  return { kind, owner: undefined, otherOwners };
}

function successorOf(id: ObjectId, spec: JsonObject | undefined): Successor {
  return { kind: id.kind, owner: { id, destination: textAt(spec, "namespace") } };
}
