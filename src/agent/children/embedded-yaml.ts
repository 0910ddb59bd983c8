import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { readHelmValues } from "../../core/compat/argocd/helm.ts";
import { readSettings } from "../../core/compat/argocd/settings.ts";
import { sourcesOf } from "../../core/compat/argocd/sources.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import { isJsonObject, textAt } from "../../core/model/object/json.ts";
import { lengthOf, offload } from "../../workers/pool.ts";
import { TimeSlices } from "../runtime/turns.ts";

/**
 * Reads the YAML in the strings of Argo CD's objects into `memos`. Run it before `buildStackTree`, which
 * would otherwise read all of that YAML in one step.
 */
export async function preloadEmbeddedYaml(
  { argoObjects = [], toolObjects = [] }: Declarations,
  memos: Memos,
  slices: TimeSlices = new TimeSlices(),
): Promise<void> {
  for (const object of argoObjects.filter(({ type }) => type === "settings")) {
    await memos.preload(readSettings, object, async () =>
      offload(lengthOf(Object.values(object.data)), readSettings, object),
    );
    await slices.nextIfOver();
  }
  for (const { body } of toolObjects) {
    for (const { helm } of sourcesOf(body)) {
      if (!isJsonObject(helm)) continue;
      const { length } = textAt(helm, "values") ?? "";
      await memos.preload(readHelmValues, helm, async () => offload(length, readHelmValues, helm));
      await slices.nextIfOver();
    }
  }
}
