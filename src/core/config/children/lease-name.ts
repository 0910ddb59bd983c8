import { checksumOf } from "../../model/base/checksum.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import type { StackConfig } from "../agent-config.ts";
import { rootNameOf } from "./tree.ts";

/**
 * The number of Leases that the children of a top-level stack share. Each Lease costs 15 requests a
 * minute. All replicas must use the same count and `checksumOf`, or a child would have two writers.
 */
const GROUP_COUNT = 2;

/** Stack names contain no dot, so a group's Lease cannot collide with a stack's `lockstep-<name>`. */
const GROUP_PREFIX = "lockstep.children.";

/** The Lease that decides who writes a stack: its own, or for a child that of its group. */
export function leaseNameOf(stack: Pick<StackConfig, "name" | "parent">): string {
  return recordedLeaseNameOf(stack.name, stack.parent && rootNameOf(stack));
}

/** Like `leaseNameOf`, from the top-level stack (`root`) that a child's state ConfigMap records. */
export function recordedLeaseNameOf(stack: string, root: string | undefined): string {
  return root === undefined
    ? stackObjectName(stack)
    : groupName(root, checksumOf(stack) % GROUP_COUNT);
}

/** The names of the Leases that the descendants of the top-level stack `root` share. */
export function groupLeaseNamesOf(root: string): readonly string[] {
  return Array.from({ length: GROUP_COUNT }, (_, index) => groupName(root, index));
}

export function isGroupLeaseName(name: string): boolean {
  return name.startsWith(GROUP_PREFIX);
}

function groupName(root: string, index: number): string {
  return `${GROUP_PREFIX}${root}.${index}`;
}
