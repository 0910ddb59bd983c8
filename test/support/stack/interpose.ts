import type { ObjectRef } from "../../../src/core/model/object/object-id.ts";
import type { ApplyRequest, ClusterPort } from "../../../src/ports/cluster-port.ts";

/** Callbacks that run just before or after the agent's requests. */
export interface RequestHooks {
  readonly beforeRead?: (ref: ObjectRef) => Promise<void>;
  readonly beforeCreate?: (ref: ObjectRef) => Promise<void>;
  readonly beforeDryRun?: () => Promise<void>;
  readonly beforeDryRunCreate?: () => Promise<void>;
  readonly afterApply?: (request: ApplyRequest) => Promise<void>;
  readonly beforePatch?: () => Promise<void>;
  readonly afterPatch?: () => Promise<void>;
  readonly beforeDelete?: () => Promise<void>;
  /** Not called for dry runs. */
  readonly beforeApply?: (request: ApplyRequest) => Promise<void>;
}

/** Wraps the cluster port, so that a test can act between the agent's decision and its write. */
export function interpose(cluster: ClusterPort, hooks: RequestHooks): ClusterPort {
  return {
    findKind: async (kind) => cluster.findKind(kind),
    async read(ref) {
      await hooks.beforeRead?.(ref);
      return cluster.read(ref);
    },
    readMany: async (...args) => cluster.readMany(...args),
    list: async (selection) => cluster.list(selection),
    readCapabilities: async (isFresh) => cluster.readCapabilities(isFresh),
    findKindsOf: async (...args) => cluster.findKindsOf(...args),
    async apply(request) {
      if (request.isDryRun) {
        await hooks.beforeDryRun?.();
        return cluster.apply(request);
      }
      await hooks.beforeApply?.(request);
      const response = await cluster.apply(request);
      await hooks.afterApply?.(request);
      return response;
    },
    async create(request) {
      await hooks.beforeCreate?.(request.ref);
      return cluster.create(request);
    },
    async dryRunCreate(request) {
      await hooks.beforeDryRunCreate?.();
      return cluster.dryRunCreate(request);
    },
    async patchMetadata(request) {
      await hooks.beforePatch?.();
      const response = await cluster.patchMetadata(request);
      await hooks.afterPatch?.();
      return response;
    },
    async delete(request) {
      await hooks.beforeDelete?.();
      return cluster.delete(request);
    },
    watch: (selection, onChange) => cluster.watch(selection, onChange),
    recordEvent: async (event) => cluster.recordEvent(event),
    requestCounts: () => cluster.requestCounts(),
    close: async () => cluster.close(),
  };
}
