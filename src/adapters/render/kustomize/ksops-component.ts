// kustomize runs with plugins disabled, so a generated component stands in for a kustomization's KSOPS
// generators. As its first component, it runs where they would: after the built-in generators, and before
// any other change.
//
// Source: UpdateResourceOptions in api/internal/plugins/utils of github.com/kubernetes-sigs/kustomize.

import { posix } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { isJsonObject, type JsonObject, objectAt } from "../../../core/model/object/json.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import type { BuildInputs, Files } from "../build/inputs.ts";
import type { TreeFile } from "../build/tree.ts";
import { serializeCanonical, withoutUnquotedMark } from "./canonical.ts";
import { type Generator, generate, listFiles, type ReadFile } from "./ksops-generator.ts";
import { stringsAt } from "./references.ts";

const BEHAVIOR = "kustomize.config.k8s.io/behavior";
const NEEDS_HASH = "kustomize.config.k8s.io/needs-hash";
/** What Go's `strconv.ParseBool` reads as true. */
const TRUE = /^(?:1|t|true)$/i;

interface Output {
  /** Without the two annotations. */
  readonly object: JsonObject;
  readonly behavior: string;
  readonly needsHash: boolean;
  readonly where: string;
}

/**
 * Adds the generators' files to a build, and the component that is made from them once they are decrypted.
 * @param folder The component's folder in the build.
 */
export async function addKsopsComponent(
  inputs: BuildInputs,
  folder: string,
  generators: readonly Generator[],
  getFile: (entry: string, where: string) => Promise<TreeFile>,
): Promise<void> {
  const sources = new Map<string, { readonly path: string; readonly buildPath: string }>();
  for (const generator of generators) {
    for (const entry of listFiles(generator)) {
      if (sources.has(entry)) continue;
      const file = await getFile(entry, generator.where);
      const buildPath = posix.join(folder, `source-${sources.size}`);
      inputs.add(buildPath, file, "decrypt");
      sources.set(entry, { path: file.path, buildPath });
    }
  }
  inputs.addDerived(JSON.stringify([folder, generators]), async (files) =>
    deriveComponent(folder, generators, (entry) => {
      const { path = entry, buildPath = "" } = sources.get(entry) ?? {};
      return { path, bytes: files.get(buildPath) ?? Buffer.alloc(0) };
    }),
  );
}

async function deriveComponent(
  folder: string,
  generators: readonly Generator[],
  read: ReadFile,
): Promise<Files> {
  const outputs: Output[] = [];
  for (const generator of generators) {
    for (const object of await generate(generator, read)) {
      outputs.push(readOptions(object, generator.where));
    }
  }
  return writeComponent(folder, outputs);
}

function readOptions(object: JsonObject, where: string): Output {
  const { annotations, ...metadata } = objectAt(object, "metadata") ?? {};
  if (!isJsonObject(annotations)) return { object, behavior: "create", needsHash: false, where };
  const { [BEHAVIOR]: behavior, [NEEDS_HASH]: hash, ...others } = annotations;
  const kept = Object.keys(others).length > 0 && { annotations: others };
  return {
    object: { ...object, metadata: { ...metadata, ...kept } },
    behavior: behavior === "merge" || behavior === "replace" ? behavior : "create",
    needsHash: typeof hash === "string" && TRUE.test(withoutUnquotedMark(hash)),
    where,
  };
}

/**
 * Only a generator can merge, replace or ask for a hash. So an object with such an option gets an empty
 * built-in generator, and a patch that fills it.
 */
async function writeComponent(folder: string, outputs: readonly Output[]): Promise<Files> {
  const withOptions = outputs.filter(hasOptions);
  const plain = outputs.filter((each) => !hasOptions(each));
  const unsupported = withOptions.find(({ object }) => !isKind(object, "Secret", "ConfigMap"));
  if (unsupported !== undefined) {
    const what = `the KSOPS generator has an object of another kind with ${BEHAVIOR} or ${NEEDS_HASH}`;
    const expected = "these annotations only on Secrets and ConfigMaps";
    throw new RenderError({ where: unsupported.where, what, expected });
  }
  function generatorsOf(kind: string): readonly JsonObject[] {
    return withOptions.filter(({ object }) => isKind(object, kind)).map(emptyGeneratorOf);
  }
  const kustomization = {
    apiVersion: "kustomize.config.k8s.io/v1alpha1",
    kind: "Component",
    resources: ["objects.yaml"],
    secretGenerator: generatorsOf("Secret"),
    configMapGenerator: generatorsOf("ConfigMap"),
    patches: withOptions.map((_, index) => ({ path: `patch-${index}.yaml` })),
  };
  const documentsByName: readonly (readonly [string, readonly JsonObject[]])[] = [
    ["kustomization.yaml", [kustomization]],
    ["objects.yaml", plain.map(({ object }) => object)],
    ...withOptions.map((each, index) => [`patch-${index}.yaml`, [patchOf(each)]] as const),
  ];
  const files = new Map<string, Buffer>();
  for (const [name, documents] of documentsByName) {
    const texts: string[] = [];
    for (const document of documents) {
      texts.push(serializeCanonical([document]));
      await takeTurn();
    }
    files.set(posix.join(folder, name), Buffer.from(texts.join("\n---\n")));
  }
  return files;
}

function hasOptions({ behavior, needsHash }: Output): boolean {
  return needsHash || behavior !== "create";
}

function emptyGeneratorOf({ object, behavior, needsHash }: Output): JsonObject {
  const [name = ""] = stringsAt(object, "metadata.name");
  const [namespace = ""] = stringsAt(object, "metadata.namespace");
  return { name, namespace, behavior, options: { disableNameSuffixHash: !needsHash } };
}

/** Also removes the `type` and the empty `data` that the built-in generator sets. They would change the hash. */
function patchOf({ object, behavior }: Output): JsonObject {
  return { type: null, ...(behavior !== "merge" && { data: null }), ...object };
}

function isKind(object: JsonObject, ...kinds: readonly string[]): boolean {
  return object["apiVersion"] === "v1" && kinds.some((kind) => object["kind"] === kind);
}
