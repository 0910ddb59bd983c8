import type { ScopeOf } from "../../core/manifest/manifest.ts";
import { kindKey, objectKey, parseKind } from "../../core/object/object-id.ts";
import { compileTemplates } from "../../core/restart/rules.ts";
import { compileHealth } from "../../core/rollout/health/compile-health.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { StackPorts, StackSetup } from "../runtime/setup.ts";
import { type CheckOutOptions, type GroupKind, kindsOf } from "./checkout.ts";

/** How a commit of a stack is read, whether or not the stack runs in this process. */
export function describeCheckOut(
  {
    config,
    parent,
    renderers,
    policy,
  }: Pick<StackSetup, "config" | "parent" | "renderers"> & Pick<CheckOutOptions, "policy">,
  {
    cluster,
    ...read
  }: Pick<CheckOutOptions, "source" | "cache"> & Pick<StackPorts, "cluster" | "clock">,
): CheckOutOptions {
  return {
    source: read.source,
    cache: read.cache,
    renderers,
    helm: config.helm,
    capabilities: async () => cluster.readCapabilities(false),
    now: () => read.clock.now(),
    path: config.source.path,
    reportsPath: config.reports.path,
    defaultNamespace: config.namespace,
    associations: config.associations,
    versionPaths: compileHealth(config.health).versionPaths,
    templates: compileTemplates(config.secrets),
    policy,
    ownObjects: new Set([objectKey(parent)]),
    findScopes: async (written, targetKinds) =>
      findScopes(cluster, [...kindsOf(written), ...targetKinds.map(parseKind)]),
  };
}

async function findScopes(cluster: ClusterPort, kinds: readonly GroupKind[]): Promise<ScopeOf> {
  const scopes = new Map<string, "namespaced" | "cluster">();
  for (const kind of kinds) {
    const served = await cluster.findKind(kind);
    if (served !== undefined) {
      scopes.set(kindKey(kind), served.isNamespaced ? "namespaced" : "cluster");
    }
  }
  return (kind) => scopes.get(kindKey(kind));
}
