import type { AccessPolicy } from "../../../core/config/access/policy.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { formatLocation, type Manifest, type Warning } from "../../../core/manifests/manifest.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";

interface Options {
  readonly stack?: Pick<StackConfig, "parent"> | undefined;
  readonly policy?: Pick<AccessPolicy, "checkManifests"> | undefined;
}

/** The delete hooks of a revision, and the warnings that say why they cannot run. */
export function reviewDeleteHooks(
  { deleteHooks = [] }: { readonly deleteHooks?: readonly Manifest[] },
  { stack, policy }: Options,
): { readonly deleteHooks?: readonly Manifest[]; readonly warnings: readonly Warning[] } {
  if (deleteHooks.length === 0) return { warnings: [] };
  if (stack?.parent === undefined) {
    const topic = "which runs only when a child stack is removed";
    const warnings = deleteHooks.map(({ id, location, hook }) => ({
      where: formatLocation(location),
      what: `${objectKey(id)} is a ${hook?.phase}-delete hook, ${topic}`,
      topic,
    }));
    return { warnings };
  }
  const warnings = (policy?.checkManifests(deleteHooks) ?? []).map(({ where, what }) => ({
    where,
    what: `a removal of the stack will wait for its delete hooks, because ${what}`,
  }));
  return { deleteHooks, warnings };
}
