import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { Files } from "../git/git-repository.ts";
import { configMapManifest, manifestFiles } from "./kube-manifests.ts";

/** ConfigMaps that one pass writes in order: each has an `exists` gate on the previous one. */
export function configMapsInOrder(names: readonly string[], text: string): Files {
  return manifestFiles(
    ...names.map((name, index) => {
      const previousName = names[index - 1];
      const annotations: JsonObject =
        previousName === undefined
          ? {}
          : { "lockstep.dev/after": `ConfigMap/${previousName}@exists` };
      return configMapManifest(name, { text }, { annotations });
    }),
  );
}
