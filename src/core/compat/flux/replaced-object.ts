import type { StackConfig } from "../../config/agent-config.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { GROUPS } from "./names.ts";

/** The live Kustomization or HelmRelease that a configured stack names in `replaces`. */
export function replacedIdOf({ parent, replaces }: StackConfig): ObjectId | undefined {
  if (replaces === undefined || parent !== undefined) return undefined;
  const [kind = "", namespace = "", name = ""] = replaces.split("/");
  return { group: kind === "HelmRelease" ? GROUPS.helm : GROUPS.kustomize, kind, namespace, name };
}
