import { findChildrenFromState } from "../../core/children/recorded.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { keysOf, type StackWait } from "../../core/plan/model/snapshot.ts";
import { findLeftData, isSameApplication } from "../../core/plan/prune/probable-move.ts";
import { createStackWait } from "../../core/plan/stacks/stack-wait.ts";
import { confirmsPrune, stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { readRecordedChild } from "../../core/state/records/child-record.ts";
import { readLive } from "../runtime/reads.ts";
import { selectAll } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "../source/checkout.ts";
import { readObjectIds } from "./predecessors.ts";
import { explainMove, mayMove, type NewData } from "./probable-moves.ts";

interface Deps {
  readonly setup: StackSetup;
  /** The child's own checkout. */
  readonly active: Pick<Checkout, "desired"> & { readonly message: string };
  readonly readCheckout: (stack: string) => Promise<Checkout | undefined>;
  /** Whether this process runs the stack with its children, which `findMoveWaits` then judges. */
  readonly runsParent: (stack: string) => boolean;
}

/**
 * Like `findMoveWaits`, for a command that does not run the child's family. A stack has dropped the objects
 * that its stored status lists, and Git no longer has.
 * @throws {AgentError}
 */
export async function readMoveWaits(data: NewData, deps: Deps): Promise<readonly StackWait[]> {
  const { agentNamespace, config: child, ports, stacks } = deps.setup;
  const states = await ports.agentCluster.list(selectAll("v1", "ConfigMap", agentNamespace));
  const byName = new Map(states.map((each) => [idOf(each).name, each]));
  const records = states.flatMap((each) => readRecordedChild(each) ?? []);
  const owners = new Map(records.map((each) => [each.name, each]));
  const undeclared = findChildrenFromState(stacks.current.all, owners, agentNamespace);
  const waits: StackWait[] = [];
  for (const old of [...stacks.current.all, ...undeclared]) {
    const { helm, name, parent } = old;
    const state = byName.get(stateConfigMapId(name, agentNamespace).name);
    if (state === undefined || rootNameOf(old) !== rootNameOf(child)) continue;
    if (!mayMove(old, child) || deps.runsParent(parent?.name ?? name)) continue;
    const ids = readObjectIds(state);
    if (findLeftData({ name: helm.releaseName, items: ids }, data).length === 0) continue;
    if (isConfirmedBy(deps.active.message, old)) continue;
    waits.push(...(await readWaitFor(old, ids, data, deps)));
  }
  return waits;
}

function isConfirmedBy(message: string, { name, parent }: StackConfig): boolean {
  return [name, ...(parent?.lineage ?? [])].some((each) => confirmsPrune(message, each));
}

async function readWaitFor(
  old: StackConfig,
  ids: readonly ObjectId[],
  data: NewData,
  { active: { desired }, readCheckout, setup }: Deps,
): Promise<readonly StackWait[]> {
  const { config: child, stacks } = setup;
  const { helm, name, parent } = old;
  const isRemoved = parent?.isRemoved === true || stacks.current.get(name) === undefined;
  const inGit = isRemoved ? [] : (await readCheckout(name))?.desired.manifests;
  if (inGit === undefined) return [];
  const keys = keysOf(inGit);
  const apiVersions = new Map(desired.manifests.map((each) => [kindKey(each.id), each.apiVersion]));
  const items: JsonObject[] = [];
  for (const id of ids.filter((each) => !keys.has(objectKey(each)))) {
    const apiVersion = apiVersions.get(kindKey(id));
    const live = apiVersion && (await readLive(setup.clusterFor(old), { id, apiVersion }));
    if (live) items.push(live);
  }
  const [left] = findLeftData({ name: helm.releaseName, items: items.map(idOf) }, data);
  const all = { name: child.helm.releaseName, items: desired.manifests };
  if (!left || !isSameApplication({ name: helm.releaseName, items }, all, isRemoved)) return [];
  const above = stacks.current.get(child.parent?.name ?? "");
  return [createStackWait(name, "ProbableMove", explainMove(old, child, left, above))];
}
