import { dequal } from "dequal";
import { isWithin } from "../../manifests/files/source-tree.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import {
  type Declaration,
  type Declarations,
  mayBeUnreadable,
  pathsInDeclaration,
  settingsOf,
} from "./declarations.ts";

/**
 * The declarations of a commit that the parent does not run, and the last valid form of those that it lacks.
 * No child is dropped, because a part that cannot be read may declare it.
 */
export function overlayDeclarations(
  earlier: Declarations | undefined,
  newest: Declarations | undefined,
): Declarations | undefined {
  if (newest === undefined) return earlier;
  if (earlier === undefined) {
    const { unparsed: _, ...readable } = newest;
    return readable;
  }
  const newestKeys = new Set(newest.children.map(keyOf));
  const earlierKeys = new Set(earlier.children.map(keyOf));
  const kept = earlier.children.filter((each) => !newestKeys.has(keyOf(each)));
  // The files of a child that the commit seems to remove may be gone, so it gets no new commit.
  const leaving = kept.filter((each) => !each.environment && !mayBeUnreadable(newest, each));
  // Without a child's declaration, the parent takes the declarations among that child's files for its own.
  const keptPaths = kept.flatMap(pathsInDeclaration);
  const readable = newest.children.filter(
    (each) => earlierKeys.has(keyOf(each)) || !keptPaths.some((path) => isWithin(each.file, path)),
  );
  const merged = {
    ...earlier,
    children: [...readable, ...kept],
    toolObjects: overlay(earlier.toolObjects, newest.toolObjects, ({ id }) => objectKey(id)),
    argoObjects: overlay(earlier.argoObjects, newest.argoObjects, ({ id }) => objectKey(id)),
    dataObjects: overlay(earlier.dataObjects, newest.dataObjects, (id) =>
      objectKey({ ...id, group: "" }),
    ),
  };
  const names = new Set(readable.map(({ name }) => name));
  return withUnreadChildren(
    merged,
    new Set(leaving.flatMap(({ name }) => (names.has(name) ? [] : name))),
  );
}

function overlay<Item>(
  earlier: readonly Item[] | undefined,
  newest: readonly Item[] | undefined,
  keyOfItem: (item: Item) => string,
): readonly Item[] {
  const keys = new Set(newest?.map(keyOfItem));
  return [...(newest ?? []), ...(earlier ?? []).filter((each) => !keys.has(keyOfItem(each)))];
}

function keyOf({ name, object }: Declaration): string {
  return object === undefined ? name : `${name} ${objectKey(object.id)}`;
}

/** Declares the named children as `source` does, or not at all. */
export function replaceDeclarations(
  declarations: Declarations,
  names: ReadonlySet<string>,
  source?: Declarations,
): Declarations {
  if (names.size === 0) return declarations;
  const added = source?.children.filter(({ name }) => names.has(name)) ?? [];
  const dropped = new Set(
    declarations.children.flatMap(({ name, object }) =>
      object && names.has(name) ? objectKey(object.id) : [],
    ),
  );
  const addedObjects = new Set(added.flatMap(({ object }) => object ?? []));
  const others = declarations.toolObjects?.filter(({ id }) => !dropped.has(objectKey(id)));
  return {
    ...declarations,
    children: [...declarations.children.filter(({ name }) => !names.has(name)), ...added],
    toolObjects: overlay(others, [...addedObjects], ({ id }) => objectKey(id)),
  };
}

/** Makes the named children count as unreadable, so that they stay as they are. */
export function withUnreadChildren(
  declarations: Declarations,
  names: ReadonlySet<string>,
): Declarations {
  if (names.size === 0) return declarations;
  const { isComplete, unparsed = isComplete ? [] : undefined } = declarations;
  const unread = { file: "", words: names, paths: new Set<string>() };
  return {
    ...replaceDeclarations(declarations, names),
    isComplete: false,
    ...(unparsed && { unparsed: [...unparsed, unread] }),
  };
}

/** The children whose declaration differs or is missing on one side, or names a source or values that differ. */
export function listChangedChildren(a: Declarations, b: Declarations): readonly string[] {
  return listDiffering(a, b, (declarations) => {
    const { children, dataObjects = [], toolObjects = [] } = declarations;
    const declaring = new Set(children.map(({ object }) => object));
    const byName = Map.groupBy(
      [
        ...dataObjects.map(({ name, data }) => ({ name, content: data })),
        ...toolObjects.flatMap((each) =>
          declaring.has(each) ? [] : { name: each.id.name, content: each.body["spec"] },
        ),
      ],
      ({ name }) => name,
    );
    return (each) => {
      const text = JSON.stringify(each.object?.body["spec"] ?? each.spec);
      const names = text.match(/(?<="name":")[^"]+/g) ?? [];
      return [settingsOf(each), names.map((name) => byName.get(name))];
    };
  });
}

/** The keys that choose a release. A child's own rollback undoes them, because its stored revision has them. */
const RELEASE_KEYS: ReadonlySet<string> = new Set([
  // Stack documents
  "helm",
  "kustomize",
  "substitute",
  "commonMetadata",
  "branch",
  "tag",
  "commit",
  "semver",
  "revision",
  "directory",
  // Argo CD and Flux
  "targetRevision",
  "chart",
  "chartRef",
  "values",
  "valuesFrom",
  "postRenderers",
  "images",
  "patches",
  "postBuild",
]);

/** The children that are missing on one side, or whose declaration differs in more than the release. */
export function listRelocatedChildren(a: Declarations, b: Declarations): readonly string[] {
  return listDiffering(a, b, () => describeLocation);
}

/**
 * Makes each child invalid whose declaration in `newest` changes more than its release. Such a child keeps its
 * settings and its revision, because a window holds only the rollout, and new files may need the new settings.
 *
 * @param running What the children run with, the most recent first.
 * @param unknown Children that run with a declaration which may be in none of `running`.
 */
export function holdNewSettings(
  newest: Declarations,
  running: readonly (Declarations | undefined)[],
  unknown: readonly string[],
): Declarations {
  const valid = running.flatMap((each) => each?.children ?? []).filter(isValid);
  const byName = new Map(valid.toReversed().map((each) => [each.name, each]));
  const children = newest.children.map((each) => {
    const { name, where } = each;
    const before = byName.get(name);
    const isChanged = before ? !haveSameLocation(before, each) : unknown.includes(name);
    if (!isChanged || !isValid(each) || each.environment !== undefined) return each;
    const what = `the new settings of stack ${name} wait until its parent's window opens`;
    return { ...each, problems: [{ where, what, expected: "" }] };
  });
  return { ...newest, children };
}

function isValid({ problems }: Declaration): boolean {
  return problems.length === 0;
}

/** Whether two declarations differ at most in their name and their release. */
export function haveSameLocation(a: Declaration, b: Declaration): boolean {
  return dequal(describeLocation(a), describeLocation(b));
}

function describeLocation(declaration: Declaration): unknown {
  const spec = objectAt(declaration.object?.body, "spec") ?? declaration.spec;
  const helms = [spec["helm"], objectAt(spec, "source", "helm")];
  return [withoutReleaseKeys(spec), helms.map((helm) => textAt(helm, "releaseName"))];
}

/** The template of a set is kept whole, because the set has no stored revision of its own settings. */
function withoutReleaseKeys(spec: JsonObject): JsonObject {
  const entries = Object.entries(spec).flatMap(([key, value]): [string, Json][] => {
    if (RELEASE_KEYS.has(key)) return [];
    if (key === "source" && isJsonObject(value)) return [[key, withoutReleaseKeys(value)]];
    if (key !== "sources" || !isJsonList(value)) return [[key, value]];
    return [[key, value.filter(isJsonObject).map(withoutReleaseKeys)]];
  });
  return Object.fromEntries(entries);
}

function listDiffering(
  a: Declarations,
  b: Declarations,
  describerOf: (declarations: Declarations) => (declaration: Declaration) => unknown,
): readonly string[] {
  function describeAll(declarations: Declarations): ReadonlyMap<string, unknown> {
    const describe = describerOf(declarations);
    const inGit = declarations.children.filter(({ environment }) => environment === undefined);
    const byName = [...Map.groupBy(inGit, ({ name }) => name)];
    return new Map(byName.map(([name, same]) => [name, same.map(describe)]));
  }
  const [before, after] = [describeAll(a), describeAll(b)];
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => !dequal(before.get(name), after.get(name)),
  );
}
