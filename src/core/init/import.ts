import { DEFAULT_PROJECT } from "../compat/argocd/project.ts";
import { sourcesOf } from "../compat/argocd/sources.ts";
import { combineSurroundings } from "../compat/argocd/surroundings.ts";
import { describeFinding } from "../compat/fields.ts";
import { guardSecrets } from "../compat/secrets.ts";
import type { Tool, ToolObject } from "../compat/tool.ts";
import { readToolObject, TOOLS } from "../compat/tools/tools.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { parseConfig } from "../config/parsing/parser.ts";
import { withoutUnset } from "../config/values/settings.ts";
import { normalizeFolder } from "../manifests/files/source-tree.ts";
import { invariant } from "../model/base/invariant.ts";
import { Memos } from "../model/base/memoize.ts";
import { compareText } from "../model/base/text.ts";
import { type JsonObject, objectAt, textAt, textsAt } from "../model/object/json.ts";
import { idOf } from "../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../model/object/object-id.ts";
import { dnsLabelOf } from "../model/object/resource-names.ts";
import { NAME_LENGTH_MAX, renderDraft, type StackDraft } from "./draft.ts";
import {
  type ConvertedObject,
  draftReleaseStack,
  withoutMissingDependencies,
} from "./release-stack.ts";

/** The stack that another tool's object converts to, or the reason why it cannot be converted. */
type Conversion = StackDraft | string;

export interface ImportResult {
  readonly stacks: readonly StackDraft[];
  /**
   * The objects and settings that were not imported. `stack` is absent if the whole object was
   * skipped.
   */
  readonly unmapped: readonly {
    readonly object: string;
    readonly stack?: string;
    readonly what: string;
  }[];
}

/**
 * Converts Flux objects to top-level stacks in `observe` mode, for `lockstep init`. If `namespace` is
 * set, only the objects in it are converted. Argo CD's objects become `children.roots` instead.
 */
export function importStacks(bodies: readonly JsonObject[], namespace?: string): ImportResult {
  const tool = TOOLS.flux;
  const objects = bodies.flatMap((body) => readObject(body, tool) ?? []);
  const context = { tool, objects, parent: placeholderParent(tool) };
  const all = objects
    .filter((each) => tool.stackNamesOf(each).length > 0)
    .toSorted(
      (a, b) => Number(isRelease(a)) - Number(isRelease(b)) || compareText(a.where, b.where),
    )
    .map((object) => ({ object, result: convert(object, context) }));
  const folders = all.flatMap(({ object, result }) =>
    isRelease(object) || typeof result === "string" ? [] : result,
  );
  const converted = all
    .filter(({ object: { id } }) => (namespace ?? id.namespace) === id.namespace)
    .map(({ object, result }) => {
      const needsParent = isRelease(object) && typeof result !== "string";
      return {
        object,
        result: validate(needsParent ? draftReleaseStack(result, folders, bodies) : result),
      };
    });
  const names = chooseNames(
    converted.flatMap(({ object, result }) => (typeof result === "string" ? [] : object)),
  );
  const importedNames = new Map(
    [...names].map(([each, name]) => [tool.stackNamesOf(each)[0], name]),
  );
  const importedEntries = new Set([...names.keys()].map(({ where }) => where));
  const stacks: StackDraft[] = [];
  const unmapped: ImportResult["unmapped"][number][] = [];
  for (const { object, result } of converted) {
    if (typeof result === "string") {
      unmapped.push({ object: object.where, what: result });
      continue;
    }
    const name = names.get(object) ?? "";
    const { settings, notes } = isRelease(object)
      ? withoutMissingDependencies(result, object, importedEntries)
      : withImportedNames(result, importedNames);
    stacks.push({
      settings: { name, replaces: object.where, ...settings, mode: "observe" },
      notes: [`From ${object.where}`, ...notes.map((note) => `Not mapped: ${note}`)],
    });
    unmapped.push(...notes.map((what) => ({ object: object.where, stack: name, what })));
  }
  return { stacks, unmapped };
}

function isRelease({ id }: ToolObject): boolean {
  return id.kind === "HelmRelease";
}

/**
 * Converts the Kustomizations or Applications that apply a folder with this path, in any
 * repository.
 */
export function convertObjectsApplyingFolder(
  tool: Tool,
  bodies: readonly JsonObject[],
  path: string,
): readonly { readonly object: string; readonly result: Conversion }[] {
  const objects = bodies.flatMap((body) => readObject(body, tool) ?? []);
  const context = { tool, objects, parent: placeholderParent(tool) };
  return objects
    .filter((each) => foldersOf(each).map(normalizeFolder).includes(path))
    .map((object) => ({ object: object.where, result: validate(convert(object, context)) }));
}

function foldersOf({ id, body }: ToolObject): readonly string[] {
  if (id.kind === "Kustomization") return [textAt(body, "spec", "path") ?? ""];
  if (id.kind !== "Application") return [];
  // A chart from a repository, or a source that only has values, has no path.
  return sourcesOf(body).flatMap((each) => textAt(each, "path") ?? []);
}

function readObject(body: JsonObject, tool: Tool): ToolObject | undefined {
  const id = idOf(body);
  const where = [id.kind, id.namespace, id.name].filter(Boolean).join("/");
  const location = { file: where, line: 1, column: 1 };
  const manifest = { id, apiVersion: textAt(body, "apiVersion") ?? "", body, location };
  const object = readToolObject(manifest, [tool], "default");
  return object && { ...object, where };
}

/** A parent without limits or a repository, because `Tool.map` converts only to child stacks. */
function placeholderParent({ name }: Tool): StackConfig {
  const settings = { name: "stack", source: { url: "." }, children: { from: [name] } };
  const parsed = parseDraft(settings);
  const stack = parsed.ok ? parsed.value.config.stacks[0] : undefined;
  invariant(stack !== undefined, "the placeholder is valid");
  return stack;
}

interface ImportContext {
  readonly tool: Tool;
  readonly objects: readonly ToolObject[];
  readonly parent: StackConfig;
}

function convert(
  object: ToolObject,
  { tool, objects, parent }: ImportContext,
): ConvertedObject | string {
  const advice = `run lockstep init <url> --from ${tool.name} on the repository that declares it`;
  const [name = "", ...otherNames] = tool.stackNamesOf(object);
  if (object.id.kind === "ResourceSet") return `it runs only as a child stack; ${advice}`;
  if (otherNames.length > 0) return `it has several sources; ${advice}`;
  if (object.findings.some(({ field }) => field.endsWith(".plugin"))) {
    return "config management plugins are not supported";
  }
  const usedObjects = new Set([object]);
  const notes: string[] = [];
  // `peek` only looks an object up. `find` also records it, so that its unsupported fields are
  // reported, and replaces a missing AppProject.
  function peek(id: ObjectId): ToolObject | undefined {
    return objects.find(
      (each) =>
        kindKey(each.id) === kindKey(id) &&
        each.id.name === id.name &&
        ["*", each.id.namespace].includes(id.namespace),
    );
  }
  function find(id: ObjectId): ToolObject | undefined {
    const found = peek(id);
    if (found !== undefined) usedObjects.add(found);
    if (found !== undefined || id.kind !== "AppProject" || id.name === "default") return found;
    notes.push("spec.project: it was not found; restrict the stack with allow and serviceAccount");
    const { namespace } = object.id;
    return { ...object, id: { ...id, namespace }, body: DEFAULT_PROJECT, findings: [] };
  }
  const context = {
    parent,
    siblings: [object],
    argo: combineSurroundings(parent, object.id.namespace, { inGit: [] }),
    memos: new Memos(),
    find,
    peek,
    toSourceSettings: (keys: JsonObject) => keys,
  };
  const mapping = guardSecrets(tool.map(object, name, context), object, [...usedObjects]);
  if (mapping.type === "left-out") return mapping.reason;
  if (mapping.type === "invalid") {
    return mapping.problems.map(({ what }) => what).join("; ") || "it is not supported";
  }
  if (!isRelease(object) && textAt(mapping.spec, "source", "url") === undefined) {
    return `it names no Git repository; ${advice}`;
  }
  // The conversion sets `mode` only for a suspended object.
  if (mapping.spec["mode"] !== undefined) {
    notes.push(`suspend: ${tool.title} is not applying it, so Git may be ahead of the cluster`);
  }
  const findings = [...usedObjects].flatMap((each) =>
    each.findings.map((finding) => describeFinding(finding, each.id)),
  );
  const sources = [...usedObjects].filter((each) => each !== object);
  return { object, sources, settings: mapping.spec, notes: [...findings, ...new Set(notes)] };
}

function parseDraft(settings: JsonObject): ReturnType<typeof parseConfig> {
  const cluster = { context: undefined, kubeconfig: undefined };
  return parseConfig(renderDraft(cluster, [{ settings, notes: [] }]), "", "");
}

/**
 * Validates the draft. It ignores `dependsOn`, because the names of the stacks are chosen later.
 */
function validate(conversion: Conversion): Conversion {
  if (typeof conversion === "string") return conversion;
  const { settings } = withImportedNames(conversion, new Map());
  const parsed = parseDraft({ name: "stack", ...settings });
  return parsed.ok ? conversion : parsed.problems.map(({ what }) => what).join("; ");
}

/**
 * Names each stack after its object. If several objects share a name, the namespace is prepended.
 * A HelmRelease's usual stack name is left to the child that runs it.
 */
function chooseNames(objects: readonly ToolObject[]): ReadonlyMap<ToolObject, string> {
  function ownNameOf(object: ToolObject): string {
    return isRelease(object) ? `${object.id.name}-release` : object.id.name;
  }
  const byName = Map.groupBy(objects, ownNameOf);
  const usedNames = new Set(objects.filter(isRelease).flatMap(TOOLS.flux.stackNamesOf));
  return new Map(
    objects.map((object) => {
      const [{ namespace }, ownName] = [object.id, ownNameOf(object)];
      const preferred = byName.get(ownName)?.length === 1 ? ownName : `${namespace}-${ownName}`;
      let name = dnsLabelOf(preferred, NAME_LENGTH_MAX) || "stack";
      // Leave room for a suffix of up to six characters, such as `-2`.
      const stem = name.slice(0, NAME_LENGTH_MAX - 6);
      for (let count = 2; usedNames.has(name); count += 1) name = `${stem}-${count}`;
      usedNames.add(name);
      return [object, name];
    }),
  );
}

/**
 * Rewrites `dependsOn` from child stack names to the imported stacks' names. Dependencies that are
 * not imported, and `gates.healthChecks`, are dropped with a note.
 */
function withImportedNames(
  { settings, notes }: StackDraft,
  names: ReadonlyMap<string | undefined, string>,
): StackDraft {
  const { dependsOn: _, gates: __, ...otherKeys } = settings;
  const originalDependsOn = textsAt(settings, "dependsOn");
  const { healthChecks, ...gates } = objectAt(settings, "gates") ?? {};
  const dependsOn = originalDependsOn.flatMap((each) => names.get(each) ?? []);
  return {
    settings: { ...otherKeys, ...withoutUnset({ dependsOn, gates }) },
    notes: [
      ...notes,
      ...originalDependsOn.flatMap((each) =>
        names.has(each) ? [] : `dependsOn: ${each} is not imported`,
      ),
      ...(healthChecks === undefined ? [] : ["healthChecks: set gates.healthChecks"]),
    ],
  };
}
