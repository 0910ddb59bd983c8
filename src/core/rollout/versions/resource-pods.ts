import { fieldAt } from "../../expression/field-path.ts";
import {
  findVersionPlace,
  isUnversioned,
  type VersionPaths,
  type VersionPlace,
  versionAtPlace,
  versionRuleOf,
} from "../../graph/declared-version.ts";
import { type JsonObject, listAt, textAt } from "../../object/json.ts";
import { idOf } from "../../object/live-object.ts";
import { ownPods } from "../pods/owned.ts";
import type { RolloutReading } from "../reading.ts";

/** The version of each of a custom resource's pods; `undefined` for a pod that should have one and does not. */
export function readPodVersions(
  reading: RolloutReading,
  paths: VersionPaths,
): readonly { readonly pod: string; readonly text: string | undefined }[] {
  const rule = versionRuleOf(reading.object, paths);
  const { container, declared, podField } = rule;
  const pods = isUnversioned(reading.object, rule) ? [] : ownPods(reading, paths);
  const image = textAt(fieldAt(reading.object, declared)) ?? "";
  const names = new Set(
    container === undefined ? pods.flatMap((pod) => containersRunning(pod, image)) : [container],
  );
  return pods.flatMap((pod) => {
    const places = names.size === 0 ? [findVersionPlace(pod)] : placesOf(pod, names);
    return places.map((place) => ({
      pod: idOf(pod).name,
      text:
        podField === undefined
          ? place && versionAtPlace(pod, place)
          : textAt(fieldAt(pod, podField)),
    }));
  });
}

/** The names then apply to every pod, so that old pods still count after a move to another image. */
function containersRunning(pod: JsonObject, image: string): readonly string[] {
  return listAt(pod, "spec", "containers")
    .filter((each) => imageName(textAt(each, "image") ?? "") === imageName(image))
    .flatMap((each) => textAt(each, "name") ?? []);
}

function placesOf(pod: JsonObject, names: ReadonlySet<string>): readonly VersionPlace[] {
  return listAt(pod, "spec", "containers")
    .map((each) => textAt(each, "name") ?? "")
    .filter((name) => names.has(name))
    .map((container) => ({ kind: "image", container }));
}

/** Without the registry and path, which a mirroring webhook may rewrite. */
function imageName(image: string): string | undefined {
  return image.slice(image.lastIndexOf("/") + 1).split(/[:@]/)[0];
}
