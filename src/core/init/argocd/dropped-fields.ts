import type { Declarations } from "../../children/declarations/declarations.ts";
import { entryOf } from "../../config/values/entries.ts";
import { valueAt } from "../../model/object/json.ts";
import type { LiveApplication } from "./installation.ts";

/**
 * The unknown fields that Git sets, and that the same objects in Argo CD all lack. The API server drops a
 * misspelt or misplaced field, so Argo CD runs without it.
 */
export function findDroppedFields(
  declarations: readonly Declarations[],
  applications: readonly LiveApplication[],
): readonly string[] {
  const liveBodies = new Map(applications.map(({ entry, body }) => [entry, body]));
  const uses = declarations
    .flatMap(({ toolObjects = [] }) => toolObjects)
    .flatMap(({ id, findings }) =>
      findings
        .filter(({ status }) => status === "unknown")
        .map((each) => ({ ...each, live: liveBodies.get(entryOf(id)) })),
    );
  return [...Map.groupBy(uses, ({ field }) => field)].flatMap(([field, group]) =>
    group.every(({ live, steps }) => live && valueAt(live, ...steps) === undefined) ? field : [],
  );
}
