import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type Scenario, scenario } from "../harness/scenario.ts";

/**
 * Creates a minimal object, then applies it twice as another manager, to compare defaults and their
 * ownership.
 */
export function minimal(title: string, object: JsonObject): Scenario {
  return scenario(`defaults of ${title}`, async (to) => {
    await to.create(object, { as: "alice" });
    await to.apply(object, { as: "bob" });
    await to.apply(object, { as: "bob" });
  });
}
