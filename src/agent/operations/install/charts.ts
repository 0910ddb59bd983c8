import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { helmRecordSettingsOf } from "../../../core/config/helm-records.ts";
import type { LookupRequest } from "../../../core/manifests/render/lookup.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { idOfSelection, objectKey } from "../../../core/model/object/object-id.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import type { ScopedCluster } from "../../runtime/access/scoped-cluster.ts";
import type { CheckOutOptions, CheckOutResult } from "../../source/checkout.ts";
import { readHelmRecord } from "../../source/release/helm-records.ts";
import { recordLocationOf } from "../../source/release/helm-storage.ts";
import { LookupReader } from "../../source/release/lookup-reader.ts";
import { Lookups } from "../../source/release/lookups.ts";
import { type AccessRules, APPLY, SECRET, WATCH } from "./access-rule.ts";
import type { StackOrphans } from "./orphans.ts";

/** What a stack's charts read from the cluster. */
export interface ChartReads {
  /** The Helm `lookup` calls that the stack's access policy allows. Absent without a chart. */
  readonly lookups?: readonly LookupRequest[];
  /** Whether the release has records of Helm. */
  readonly hasHelmRecords?: boolean;
}

interface Rendered {
  readonly desired: DesiredState;
  readonly declarations: Declarations | undefined;
}

/**
 * Checks out a stack, and renders its charts as an install (Helm revision 1) and as an upgrade
 * (revision 2), because the generated RBAC roles must cover both. It fails only if both renders do.
 *
 * @param cluster The caller's connection, restricted by the stack's access policy.
 * @throws {AgentError}
 */
export async function checkOutAsInstallAndUpgrade(
  stack: StackConfig,
  cluster: ScopedCluster,
  checkOut: (release: CheckOutOptions["release"]) => Promise<CheckOutResult>,
): Promise<{ ok: true; value: ChartReads & Rendered } | Exclude<CheckOutResult, { ok: true }>> {
  const reader = new LookupReader(stack, cluster);
  const lookups = new Lookups({ reader, where: stack.source.path, toleratesDenials: true }, []);
  let hasChart = false;
  async function checkOutAt(helmRevision: number): Promise<CheckOutResult> {
    return checkOut(async () => {
      // Only a stack with a chart asks for the Helm revision.
      hasChart = true;
      return { revision: helmRevision, lookups };
    });
  }
  const install = await checkOutAt(1);
  const upgrade = hasChart ? await checkOutAt(2) : install;
  const result = install.ok || !upgrade.ok ? install : upgrade;
  if (!result.ok) return result;
  const [first, second] = [result.value, install.ok && upgrade.ok && upgrade.value];
  const { declarations } = first;
  if (!hasChart) return { ok: true, value: { desired: first.desired, declarations } };
  const allowedLookups: LookupRequest[] = [];
  for (const call of lookups.responses) {
    const id = idOfSelection(call);
    const isNamespaced = (await cluster.findKind(id))?.isNamespaced === true;
    const scopedId = isNamespaced ? id : { ...id, namespace: "" };
    if (cluster.policy.denyLookup(scopedId, isNamespaced) === undefined) allowedLookups.push(call);
  }
  const desired = second ? mergeDesiredStates(first.desired, second.desired) : first.desired;
  const hasHelmRecords = (await readHelmRecord(stack, cluster)) !== undefined;
  return { ok: true, value: { desired, declarations, lookups: allowedLookups, hasHelmRecords } };
}

/** Access to what the charts look up, and to Helm's records of the release. */
export function chartAccess(
  stack: StackConfig,
  { lookups, hasHelmRecords = false }: ChartReads,
): AccessRules {
  if (lookups === undefined) return [];
  const { record = hasHelmRecords } = helmRecordSettingsOf(stack);
  const writes = record && !["observe", "off"].includes(stack.mode);
  const reads = hasHelmRecords ? ["list"] : [];
  const verbs = writes ? [...WATCH, ...APPLY, "delete"] : reads;
  return [
    ...lookups
      .map(idOfSelection)
      .map((id) => ({ ...id, verbs: [id.name === "" ? "list" : "get"] })),
    { ...SECRET, namespace: recordLocationOf(stack).namespace, verbs, isOptional: true },
  ];
}

/** Access to delete Helm's records of the releases that the stack no longer has. */
export function formerReleaseAccess(
  stack: StackConfig,
  { lookups, recordedReleases = [] }: ChartReads & Pick<StackOrphans, "recordedReleases">,
): AccessRules {
  if (["observe", "off"].includes(stack.mode)) return [];
  const current = lookups && recordLocationOf(stack);
  return recordedReleases.flatMap((each) => {
    const [namespace = "", name] = each.split("/");
    const isCurrent = namespace === current?.namespace && name === current.name;
    if (isCurrent || namespace === "") return [];
    return { ...SECRET, namespace, verbs: ["list", "delete"], isOptional: true };
  });
}

function mergeDesiredStates(first: DesiredState, second: DesiredState): DesiredState {
  return {
    ...first,
    manifests: uniqueBy([...first.manifests, ...second.manifests], ({ id }) => objectKey(id)),
    deleteHooks: [first, second].flatMap(({ deleteHooks = [] }) => deleteHooks),
    graph: { ...first.graph, edges: [...first.graph.edges, ...second.graph.edges] },
  };
}
