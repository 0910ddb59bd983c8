import type { StackConfig } from "../../config/agent-config.ts";
import { environmentKeyOf } from "../../config/environments/settings.ts";
import { compareText } from "../../model/base/text.ts";
import type { ChildConfig } from "./inheritance.ts";
import type { StateOwners } from "./names.ts";

/**
 * Returns a function that finds a renamed child's former name. It looks for an undeclared sibling
 * in the same namespace with the same Helm release, or else the same source URL and path.
 *
 * @param undeclared The children that the parent no longer declares, as their state ConfigMaps
 * record them.
 */
export function indexFormerNames(
  undeclared: readonly ChildConfig[],
  states: StateOwners | undefined,
): (child: StackConfig) => string | undefined {
  if (undeclared.length === 0) return () => undefined;
  function createdAt({ name }: ChildConfig): string {
    const state = states?.get(name);
    return state === "foreign" ? "" : (state?.createdAt ?? "");
  }
  // After two renames, the state of the first name may still exist.
  const newestFirst = undeclared.toSorted((a, b) => compareText(createdAt(b), createdAt(a)));
  const byKey = Map.groupBy(newestFirst, (each) => {
    const state = states?.get(each.name);
    return state !== "foreign" && state?.hasRelease === true ? releaseKey(each) : filesKey(each);
  });
  return (child) => (byKey.get(releaseKey(child)) ?? byKey.get(filesKey(child)))?.[0]?.name;
}

/** Whether `other` is a removed sibling that applied the files which `child` now applies. */
export function hasTakenFilesOf(child: StackConfig, other: StackConfig): boolean {
  return (
    other.parent?.isRemoved === true &&
    other.parent.name === child.parent?.name &&
    filesKey(other) === filesKey(child)
  );
}

function releaseKey(stack: StackConfig): string {
  const { namespace, helm } = stack;
  return `${environmentKeyOf(stack)}\n${namespace}\n${helm.releaseName}`;
}

function filesKey(stack: StackConfig): string {
  const { namespace, source } = stack;
  return `${environmentKeyOf(stack)}\n${namespace}\n${source.url}\n${source.path}`;
}
