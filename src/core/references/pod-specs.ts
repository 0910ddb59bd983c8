import { isJsonList, isJsonObject, type JsonObject, objectAt } from "../object/json.ts";
import { kindKey, type ObjectId } from "../object/object-id.ts";

/** By kind key: where custom kinds have a pod template, as the config says it. */
export type PodTemplates = ReadonlyMap<string, readonly string[]>;

/**
 * The pod specs that an object holds: a Pod's own, those of pod templates where Kubernetes' kinds and most custom
 * ones have them, a `podTemplate` in any section or list of the spec, and where the config says so.
 */
export function findPodSpecs(
  { id, body }: { readonly id: ObjectId; readonly body: JsonObject },
  templates: PodTemplates,
): readonly JsonObject[] {
  const usual =
    id.group === "" && id.kind === "Pod" ? [objectAt(body, "spec")] : findUsualSpecs(body);
  const place = templates.get(kindKey(id));
  const specs = place === undefined ? usual : [...usual, objectAt(body, ...place, "spec")];
  return [...new Set(specs.filter(isJsonObject))];
}

function findUsualSpecs(body: JsonObject): readonly (JsonObject | undefined)[] {
  return [
    ...TEMPLATE_PLACES.map((place) => objectAt(body, "spec", ...place, "spec")),
    ...Object.values(objectAt(body, "spec") ?? {})
      .flatMap((each) => (isJsonList(each) ? each : [each]))
      .map((part) => objectAt(part, "podTemplate", "spec")),
  ];
}

const TEMPLATE_PLACES = [
  ["template"],
  ["jobTemplate", "spec", "template"],
  ["podTemplate"],
] as const;
