import { type JsonObject, textAt } from "../object/json.ts";
import { annotationOf } from "../object/live-object.ts";

const ARGO_HOOK = "argocd.argoproj.io/hook";
const HELM_HOOK = "helm.sh/hook";

const SYNC_EVENTS: ReadonlySet<string> = new Set([
  "presync",
  "sync",
  "postsync",
  "pre-install",
  "pre-upgrade",
  "post-install",
  "post-upgrade",
  "crd-install",
]);

/** Why an object is left out of every sync, such as `helm.sh/hook: test`. */
export function findExclusion(body: JsonObject): string | undefined {
  const key = [ARGO_HOOK, HELM_HOOK].find((each) => (annotationOf(body, each) ?? "") !== "");
  if (key === undefined) return undefined;
  const text = annotationOf(body, key) ?? "";
  const isForSync = text.split(",").some((each) => SYNC_EVENTS.has(each.trim().toLowerCase()));
  const name = `${textAt(body, "kind")} ${textAt(body, "metadata", "name")}`;
  return isForSync ? undefined : `${name} is not applied: "${key}: ${text}" is not part of a sync`;
}
