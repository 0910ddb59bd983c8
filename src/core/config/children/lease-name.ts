import { checksumOf } from "../../model/base/checksum.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import type { StackConfig } from "../agent-config.ts";
import { rootNameOf } from "./tree.ts";

/**
 * The number of Leases that the children of a configured stack share. Each costs 15 requests a
 * minute. Replicas must agree on it, and on the hash, or a child would have two writers.
 */
const GROUP_COUNT = 2;

/** A stack's name has no dot, so no group has the name of a stack's Lease. */
const GROUP_PREFIX = "lockstep.children.";

/** The Lease that decides who writes a stack: its own, or for a child that of its group. */
export function leaseNameOf(stack: Pick<StackConfig, "name" | "parent">): string {
  return recordedLeaseNameOf(stack.name, stack.parent && rootNameOf(stack));
}

/** The same, from the root that a state ConfigMap records. A configured stack has none. */
export function recordedLeaseNameOf(stack: string, root: string | undefined): string {
  return root === undefined
    ? stackObjectName(stack)
    : groupName(root, checksumOf(stack) % GROUP_COUNT);
}

/** The Leases of all stacks below a configured one. */
export function groupLeaseNamesOf(root: string): readonly string[] {
  return Array.from({ length: GROUP_COUNT }, (_, index) => groupName(root, index));
}

export function isGroupLeaseName(name: string): boolean {
  return name.startsWith(GROUP_PREFIX);
}

function groupName(root: string, index: number): string {
  return `${GROUP_PREFIX}${root}.${index}`;
}
