import { checksumOf } from "../model/base/checksum.ts";
import { stackObjectName } from "../model/base/stack-object-name.ts";
import { rootNameOf, type StackConfig } from "./agent-config.ts";

/**
 * The number of Leases that the children of a top-level stack share. Each Lease costs 15 requests a
 * minute. All replicas must use the same count and `checksumOf`, or a child would have two writers.
 */
const GROUP_COUNT = 2;

/** Stack names contain no dot, so a group's Lease cannot collide with a stack's `lockstep-<name>`. */
const GROUP_PREFIX = "lockstep.children.";

/**
 * The Lease that decides which process writes a stack. A top-level stack has its own. A child shares one
 * with a group of children, which is chosen by a checksum of its name.
 */
export function leaseNameOf(stack: Pick<StackConfig, "name" | "parent">): string {
  return recordedLeaseNameOf(stack.name, stack.parent && rootNameOf(stack));
}

/**
 * Like `leaseNameOf`, but needs no configuration. `root` is the top-level ancestor that a child's state
 * ConfigMap records, or `undefined` for a top-level stack.
 */
export function recordedLeaseNameOf(stack: string, root: string | undefined): string {
  return root === undefined
    ? stackObjectName(stack)
    : groupLeaseName(root, checksumOf(stack) % GROUP_COUNT);
}

/** The names of the Leases that the descendants of the top-level stack `root` share. */
export function groupLeaseNamesOf(root: string): readonly string[] {
  return Array.from({ length: GROUP_COUNT }, (_, index) => groupLeaseName(root, index));
}

export function isGroupLeaseName(name: string): boolean {
  return name.startsWith(GROUP_PREFIX);
}

function groupLeaseName(root: string, index: number): string {
  return `${GROUP_PREFIX}${root}.${index}`;
}
