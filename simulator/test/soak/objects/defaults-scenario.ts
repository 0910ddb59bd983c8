import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type Scenario, scenario } from "../harness/scenario.ts";

/**
 * Creates a minimal object, then applies it twice as another manager, to compare defaults and their
 * ownership.
 */
export function defaultsScenario(title: string, object: JsonObject): Scenario {
  return scenario(`defaults of ${title}`, async (actor) => {
    await actor.create(object, { fieldManager: "alice" });
    await actor.apply(object, { fieldManager: "bob" });
    await actor.apply(object, { fieldManager: "bob" });
  });
}
