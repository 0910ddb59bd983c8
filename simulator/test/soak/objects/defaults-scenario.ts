import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type Scenario, scenario } from "../harness/scenario.ts";

/**
 * Creates a minimal object, then applies it twice as another manager, to compare defaults and their
 * ownership.
 */
export function defaultsScenario(title: string, object: JsonObject): Scenario {
  return scenario(`defaults of ${title}`, async (client) => {
    await client.create(object, { fieldManager: "alice" });
    await client.apply(object, { fieldManager: "bob" });
    await client.apply(object, { fieldManager: "bob" });
  });
}
