import { REF_KEYS } from "../compat/repositories.ts";
import type { Tool } from "../compat/tool.ts";
import { repositoryKey } from "../config/values/git.ts";
import { countText } from "../model/base/text.ts";
import { isJsonEqual, type JsonObject, objectAt, textAt, valueAt } from "../model/object/json.ts";
import { convertObjectsApplyingFolder } from "./import.ts";
import { selfSettingsOf } from "./needs.ts";

/** The Kustomization or Application in the cluster that applies a new stack's own folder. */
export interface LiveRoot {
  /** `Kind/namespace/name`. */
  readonly object: string;
  /** The key of `source` that selects the commit. */
  readonly ref: JsonObject;
  /** The stack's keys that decide how the folder is rendered. */
  readonly settings: JsonObject;
  /** Warnings about settings of the object that are not copied to the stack. */
  readonly notes: readonly string[];
}

/** Settings that `init` does not copy, because the stack's children would inherit them. */
const UNCOPIED_KEYS = ["apply", "health", "ignore", "serviceAccount", "source.ignore", "windows"];

/** Finds the object that applies `path` of the repository at `url`, or says why there is none. */
export function findLiveRoot(
  tool: Tool,
  objects: readonly JsonObject[],
  { url, path }: { readonly url: string; readonly path: string },
): LiveRoot | string {
  const roots: LiveRoot[] = [];
  const reasons: string[] = [];
  for (const { object, result } of convertObjectsApplyingFolder(tool, objects, path)) {
    if (typeof result === "string") reasons.push(`${object}: ${result.replace(/; run .*/, "")}`);
    else if (repositoryKey(textAt(result.settings, "source", "url") ?? "") === repositoryKey(url)) {
      roots.push(toLiveRoot(object, result.settings, result.notes));
    } else reasons.push(`${object}: its repository has another address`);
  }
  const [root, ...others] = roots;
  if (root === undefined) {
    const more = reasons.length > 1 ? `, and ${reasons.length - 1} more` : "";
    const detail = reasons.length === 0 ? "" : ` (${reasons[0]}${more})`;
    return `found no object in the cluster to import for the folder ${path}${detail}`;
  }
  if (others.length === 0) return root;
  return `${root.object} and ${countText(others.length, "other object")} apply the folder ${path}`;
}

function toLiveRoot(object: string, spec: JsonObject, notes: readonly string[]): LiveRoot {
  const uncopied = [
    ...UNCOPIED_KEYS.filter((key) => valueAt(spec, ...key.split(".")) !== undefined),
    ...(valueAt(spec, "prune", "enabled") === false ? ["prune.enabled: false"] : []),
  ];
  const uncopiedNote = `${uncopied.join(", ")}: not copied; init --from --dry-run without a URL prints the values`;
  return {
    object,
    ref: refOf(spec),
    settings: selfSettingsOf(spec),
    notes: uncopied.length === 0 ? notes : [uncopiedNote, ...notes],
  };
}

function refOf(stack: JsonObject): JsonObject {
  const source = Object.entries(objectAt(stack, "source") ?? {});
  return Object.fromEntries(source.filter(([key]) => REF_KEYS.some((each) => each === key)));
}

/** Returns the stack with its branch, tag or other Git ref replaced by `ref`. */
export function withRef(stack: JsonObject, ref: JsonObject): JsonObject {
  const [{ url = "", ...source }, oldRef] = [objectAt(stack, "source") ?? {}, refOf(stack)];
  const otherKeys = Object.entries(source).filter(([key]) => !(key in oldRef));
  return { ...stack, source: { url, ...ref, ...Object.fromEntries(otherKeys) } };
}

/** Describes the ref of a stack's `source`: `branch stable`. */
export function describeRefKeys(ref: JsonObject): string {
  return Object.keys(ref)
    .map((key) => `${key} ${textAt(ref, key)}`)
    .join(", ");
}

/** A warning for each way in which the stack would not do what `root` does. */
export function listRootWarnings(stack: JsonObject, root: LiveRoot): readonly string[] {
  const [wantedRef, ref] = [root.ref, refOf(stack)].map(describeRefKeys);
  // The values are not shown, because they may be secret.
  const differingKeys = ["source.directory", ...Object.keys(root.settings)].filter((key) => {
    const [wanted, actual] = [root.settings, stack].map((each) => valueAt(each, ...key.split(".")));
    return key !== "source" && !isJsonEqual(wanted ?? null, actual ?? null);
  });
  return [
    ...(wantedRef === ref
      ? []
      : [`${root.object} follows ${wantedRef}, but the stack follows ${ref}`]),
    ...differingKeys.map(
      (key) => `${root.object} has other ${key} settings in the cluster than the stack`,
    ),
    ...root.notes.map((note) => `${root.object}: ${note}`),
  ];
}
