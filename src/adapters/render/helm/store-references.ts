import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import { CIPHERTEXT } from "../../../core/manifests/files/ciphertext.ts";
import {
  findStoreReference,
  STORE_REFERENCES_FIELD,
} from "../../../core/manifests/inputs/values/store-references.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { withoutOptionalPrefix } from "../../../core/manifests/render/settings.ts";
import type { RenderContext } from "../../../ports/renderer.ts";
import type { TreeFile } from "../build/tree.ts";

/**
 * Refuses references to a secret store in a chart's values. Lockstep resolves none, so the chart would write
 * the reference itself over the live secret. Under Argo CD, helm-secrets may wrap Helm, and then resolves
 * them in any values.
 *
 * @param files The values files, by their entry in the settings.
 * @throws {RenderError}
 */
export async function checkStoreReferences(
  files: ReadonlyMap<string, TreeFile>,
  { helm, conventions }: Pick<RenderContext, "helm" | "conventions">,
): Promise<void> {
  const secretFiles = new Set(helm.secretFiles?.map(withoutOptionalPrefix));
  const checksAllValues =
    hasTrait(conventions, "hasSecretPlugins") && helm.allowStoreReferences !== true;
  for (const [entry, file] of files) {
    const isSecretFile = secretFiles.has(withoutOptionalPrefix(entry));
    if (!isSecretFile && !checksAllValues) continue;
    const text = String(await file.read());
    if (isSecretFile && !CIPHERTEXT.test(text)) checkSecretFile(text, file.path);
    else if (checksAllValues) checkValues(text, (line) => `${file.path}:${line}`);
  }
  for (const key of checksAllValues ? (["values", "parameters"] as const) : []) {
    checkValues(JSON.stringify(helm[key] ?? {}), () => `helm.${key}`);
  }
}

function checkSecretFile(text: string, path: string): void {
  const reference = findStoreReference(text);
  if (reference === undefined) return;
  throw new RenderError({
    where: `${path}:${reference.line}`,
    what: `the file refers to a secret store (${reference.prefix}), which needs another backend of helm-secrets than sops`,
    expected: "a file encrypted with SOPS, or a Secret that an operator fills",
  });
}

function checkValues(text: string, locate: (line: number) => string): void {
  // 1Password's injector resolves `op://` in the pod.
  const reference = findStoreReference(text.replaceAll("op://", ""));
  if (reference === undefined) return;
  throw new RenderError({
    where: locate(reference.line),
    what: `a value refers to a secret store (${reference.prefix}), and Lockstep resolves no such reference`,
    expected: `a file encrypted with SOPS, or a Secret that an operator fills. If the chart needs the text itself, set helm.allowStoreReferences, or for an Application add ${STORE_REFERENCES_FIELD} to children.accept`,
  });
}
