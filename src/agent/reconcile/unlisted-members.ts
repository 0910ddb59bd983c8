// Under roles for single namespaces, a list skips the namespaces where it is forbidden. That is
// normal where the kind never was, but proves nothing where the stack had a member.

import type { Warning } from "../../core/manifests/manifest.ts";
import { listText } from "../../core/model/base/text.ts";
import { kindKey, parseObjectId } from "../../core/model/object/object-id.ts";
import type { ApplySetScope } from "../../core/state/inventory/apply-set.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import type { RevisionIndex } from "../cache/revision-index.ts";
import { isMemberSelection, kindKeyOf } from "../runtime/selections.ts";

/** The most entries that are stored. The inventory may forget members beyond them. */
const UNLISTED_MAX = 500;
const WARNED_MAX = 5;

interface Evidence {
  /** The result of the last call. */
  readonly stored: readonly string[] | undefined;
  /** The status before this pass, which may be that of an earlier process. */
  readonly previous: Pick<StackStatus, "objects" | "orphans">;
  readonly index: Pick<RevisionIndex, "refs">;
  readonly watches: readonly ResourceWatch[];
}

/**
 * The kinds and namespaces, as in `Secret/shop`, where a member has left Git and no complete list
 * has shown since whether it is still there. `undefined` if there are none.
 */
export function findUnlisted({
  stored = [],
  previous,
  index,
  watches,
}: Evidence): readonly string[] | undefined {
  const incomplete = watches.filter(
    (watch) => isMemberSelection(watch.selection) && !isComplete(watch, undefined),
  );
  if (incomplete.length === 0) return undefined;
  const inGit: ReadonlyMap<string, unknown> = index.refs;
  const left = [...previous.objects.filter(({ phase }) => phase === "Ready"), ...previous.orphans]
    .flatMap(({ id }) => (inGit.has(id) ? [] : (parseObjectId(id) ?? [])))
    .flatMap((id) => (id.namespace === "" ? [] : `${kindKey(id)}/${id.namespace}`));
  const unlisted = [...new Set([...stored, ...left])].filter((entry) => {
    const [kind, namespace] = entry.split("/");
    return incomplete.some(
      (watch) => kindKeyOf(watch.selection) === kind && !isComplete(watch, namespace),
    );
  });
  return unlisted.length === 0 ? undefined : unlisted.slice(0, UNLISTED_MAX).toSorted();
}

/** Whether the watch shows every object in the namespace or, without one, in the cluster. */
function isComplete(watch: ResourceWatch, namespace: string | undefined): boolean {
  const { kind, onlyNamespaces } = watch.state();
  if (kind === "not-served") return true;
  if (kind !== "synced") return false;
  return onlyNamespaces === undefined || (namespace !== undefined && onlyNamespaces.has(namespace));
}

/**
 * Warns of the entries of `findUnlisted` that the inventory still has.
 * @param failedKinds The kinds that cannot be listed anywhere, which have their own warnings.
 */
export function warnOfUnlisted(
  stored: Pick<StoredState, "scope" | "unlisted"> | undefined,
  failedKinds: readonly ReadonlyMap<string, unknown>[],
): readonly Warning[] {
  const places = (stored?.unlisted ?? []).flatMap((entry) => {
    const [kind = "", namespace = ""] = entry.split("/");
    const isRecorded =
      stored?.scope.kinds.includes(kind) && stored.scope.namespaces.includes(namespace);
    const isWarnedOf = failedKinds.some((each) => each.has(kind));
    return isRecorded && !isWarnedOf ? `${kind} in namespace ${namespace}` : [];
  });
  if (places.length === 0) return [];
  const what = `${listText(places, WARNED_MAX)} cannot be listed, so what has left Git there is not pruned; grant list, watch and delete until it is`;
  return [{ where: "permissions", what }];
}

/** The part of the recorded inventory that the entries of `findUnlisted` keep. */
export function scopeOfUnlisted(
  unlisted: readonly string[] | undefined,
  recorded: ApplySetScope,
): ApplySetScope {
  const entries = (unlisted ?? []).map((entry) => entry.split("/"));
  return {
    kinds: recorded.kinds.filter((each) => entries.some(([kind]) => kind === each)),
    namespaces: recorded.namespaces.filter((each) => entries.some(([, name]) => name === each)),
  };
}
