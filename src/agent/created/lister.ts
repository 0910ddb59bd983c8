// Decides which of the objects that people made a stack lists. Each stack comes to the same answer from Git.

import { isTenant, mayReadStack } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { inputSourcesOf } from "../../core/config/input-sources.ts";
import { roleName } from "../../core/config/install/manifests.ts";
import { listSecretUses } from "../../core/config/secret-refs.ts";
import { OWN_LABELS } from "../../core/config/values/labels.ts";
import {
  findReferencedData,
  findSearchScope,
  isInScope,
  type SearchScope,
} from "../../core/drift/created/scope.ts";
import { indexAutoscalers } from "../../core/drift/unmanaged/autoscalers.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import { compareText } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf, labelOf } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** A stack with what it has in Git. */
export interface StackInGit {
  readonly config: StackConfig;
  readonly desired: DesiredState;
}

const NO_SCOPE: SearchScope = new Map();

export function searchScopeOf(
  { mode, parent }: StackConfig,
  manifests: readonly Manifest[],
  memos: Memos,
): SearchScope {
  return mode === "off" || parent?.isRemoved === true
    ? NO_SCOPE
    : memos.call(findSearchScope, manifests);
}

/** Whether the object is in a stack's Git, is one of its inputs, or belongs to the agent's installation. */
export function isAccountedFor(
  object: JsonObject,
  stacks: readonly StackInGit[],
  setup: StackSetup,
  memos: Memos,
): boolean {
  const id = idOf(object);
  const key = objectKey(id);
  if (isOfInstallation(object, setup)) return true;
  if (stacks.some(({ desired }) => has(desired.manifests, key) || desired.skipped?.has(key))) {
    return true;
  }
  if (kindKey(id) !== "Secret" && kindKey(id) !== "ConfigMap") return false;
  return (
    setup.stacks.current.all.some((each) => isSettingOf(each, id)) ||
    stacks.some(
      ({ config, desired }) =>
        isSettingOf(config, id) ||
        memos.call(findReferencedData, desired.manifests).has(key) ||
        desired.graph.edges.some(({ target }) => objectKey(target) === key),
    )
  );
}

function has(manifests: readonly Manifest[], key: string): boolean {
  return manifests[indexOfKey(manifests, key)] !== undefined;
}

function isSettingOf(stack: StackConfig, id: ObjectId): boolean {
  const secrets = listSecretUses(stack).map(({ ref }) => ({ ...ref, kind: "Secret" }));
  return [...inputSourcesOf(stack), ...secrets].some(
    ({ kind, name, namespace }) =>
      kind === id.kind && name === id.name && namespace === id.namespace,
  );
}

/** People apply what `install` prints with kubectl, and create its Secret with it. */
function isOfInstallation(object: JsonObject, { policy }: StackSetup): boolean {
  const id = idOf(object);
  const [ownName = "", ownNamespace = ""] = OWN_LABELS.map((key) => labelOf(object, key));
  return id.name === roleName({ name: ownName, namespace: ownNamespace }) || policy.isOfAgent(id);
}

/**
 * The stack that lists an object. A tenant comes first, because a namespace is more its own than the platform's.
 * Then comes the stack whose workload it scales, and then the first by name.
 */
export function chooseLister(
  object: JsonObject,
  own: StackConfig,
  stacks: readonly StackInGit[],
  memos: Memos,
): string | undefined {
  const id = idOf(object);
  const targets = [...indexAutoscalers([object], own.ownership.autoscalers).keys()];
  const ranked = stacks
    .filter(({ config }) => mayReadStack(own, config))
    .filter(({ config, desired }) => isInScope(searchScopeOf(config, desired.manifests, memos), id))
    .map(({ config, desired }) => {
      const hasTarget = targets.some((key) => has(desired.manifests, key));
      return { name: config.name, rank: 2 * Number(isTenant(config)) + Number(hasTarget) };
    });
  return ranked.toSorted((a, b) => b.rank - a.rank || compareText(a.name, b.name))[0]?.name;
}
