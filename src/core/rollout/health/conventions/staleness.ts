import { type JsonObject, numberAt, objectAt, textAt, valueAt } from "../../../object/json.ts";
import type { RolloutReading } from "../../reading.ts";
import { statusPath, unreadable } from "./fields.ts";
import type { Sign } from "./vocabulary.ts";

/** Other names for `observedGeneration`. With any other prefix it may be the generation of another object. */
const GENERATION =
  /^(?:last|(?:last|controller|operator|scheduler)Observed|(?:last)?(?:applied|processed|reconciled|successful|synced))Generation$/i;
const NESTED_GENERATIONS = ["observed", "reconciled"];

const TARGET_VERSIONS = ["targetVersion", "desiredVersion"];
const CURRENT_VERSIONS = ["currentVersion", "observedVersion", "version"];

/** Signs that the rest of the status is about an earlier spec. */
export function readStaleness(reading: RolloutReading): readonly Sign[] {
  return [...readGenerations(reading), ...readVersions(reading)];
}

/** Without a status subresource, writing a generation would outdate it. */
function readGenerations({ object, facts }: RolloutReading): readonly Sign[] {
  if (!facts.hasStatusSubresource) return [];
  const generation = numberAt(object, "metadata", "generation") ?? 0;
  const status = objectAt(object, "status") ?? {};
  const paths = Object.keys(status).flatMap((key) => {
    if (/^generations?$/.test(key)) return NESTED_GENERATIONS.map((inner) => [key, inner]);
    return GENERATION.test(key) ? [[key]] : [];
  });
  return paths.flatMap((steps): Sign[] => {
    const value = valueAt(status, ...steps) ?? generation;
    if (typeof value === "object") return [unreadable(...steps)];
    const seen = Number(value);
    return seen < generation
      ? [{ meaning: "waiting", message: `${statusPath(...steps)} is ${seen}, not ${generation}` }]
      : [];
  });
}

function readVersions({ object }: RolloutReading): readonly Sign[] {
  const target = TARGET_VERSIONS.find((key) => versionAt(object, key) !== "");
  const current = CURRENT_VERSIONS.find((key) => versionAt(object, key) !== "");
  if (target === undefined || current === undefined) return [];
  // A target of 8.0 is met by 8.0.32 and by 8.0-alpine.
  return `${versionAt(object, current)}.`.startsWith(`${versionAt(object, target)}.`)
    ? []
    : [{ meaning: "waiting", message: `status.${current} is not yet status.${target}` }];
}

function versionAt(object: JsonObject, key: string): string {
  return (textAt(object, "status", key) ?? "").replace(/^v/, "").replaceAll(/[-+]/g, ".");
}
