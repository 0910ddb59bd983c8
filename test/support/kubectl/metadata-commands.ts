import type { ObjectAddress } from "../cluster/kube-client.ts";
import { kubectl } from "./kubectl.ts";

/** Labels or annotates a live object with kubectl, under kubectl's own field managers. */
async function setMetadata(
  verb: "label" | "annotate",
  target: ObjectAddress,
  assignments: readonly string[],
): Promise<void> {
  const { namespace = "", name, kind, apiVersion } = target;
  // kubectl names a type as `<kind>.<version>.<group>`, such as `deployment.v1.apps`.
  const suffix = apiVersion.includes("/") ? `.${apiVersion.split("/").toReversed().join(".")}` : "";
  const resource = `${kind.toLowerCase()}${suffix}`;
  const result = await kubectl([
    "-n",
    namespace,
    verb,
    "--overwrite",
    resource,
    name,
    ...assignments,
  ]);
  if (result.code !== 0) throw new Error(`kubectl ${verb} ${resource}/${name}: ${result.stderr}`);
}

/** `label(target, "key=value", "other-")`: a trailing hyphen removes the label. */
export async function label(
  target: ObjectAddress,
  ...assignments: readonly string[]
): Promise<void> {
  await setMetadata("label", target, assignments);
}

export async function annotate(
  target: ObjectAddress,
  ...assignments: readonly string[]
): Promise<void> {
  await setMetadata("annotate", target, assignments);
}
