// The entry point of the threads of `workers/pool.ts`.

import { findScalars } from "./adapters/render/build/hash-inputs.ts";
import { readCanonical } from "./adapters/render/kustomize/canonical.ts";
import { parseIndex } from "./adapters/render/remote/index-reader.ts";
import { parseTextValues } from "./adapters/render/sops/format.ts";
import { readDecrypted, readEncrypted } from "./adapters/render/sops/namespaces.ts";
import { withPlaceholders } from "./adapters/render/sops/placeholders.ts";
import { resolveFromStates } from "./agent/source/resolved-inputs.ts";
import { readHelmValues } from "./core/compat/argocd/helm.ts";
import { readSettings } from "./core/compat/argocd/settings.ts";
import { findDefinitions } from "./core/compat/definitions.ts";
import { findInlineValues } from "./core/compat/tools/inline-values.ts";
import { haveSameShape } from "./core/config/environments/pull-request.ts";
import { listEdits } from "./core/drift/adopt/built/candidates.ts";
import { withResource } from "./core/drift/adopt/built/new-file.ts";
import { lineOfEdit, parseSourceText } from "./core/drift/adopt/built/source-edit.ts";
import { planAdoption } from "./core/drift/adopt/plan.ts";
import { selectFromTexts } from "./core/manifests/files/argocd-directory.ts";
import { findFluxExclusions } from "./core/manifests/files/flux-exclusions.ts";
import { parseValues } from "./core/manifests/inputs/values/merge.ts";
import { parseFile } from "./core/manifests/parsing/file.ts";
import { RenderError } from "./core/manifests/render/error.ts";
import { isHelmValuesText } from "./core/manifests/render/published-chart.ts";
import { listDocuments } from "./core/manifests/yaml/parser.ts";
import { invariant } from "./core/model/base/invariant.ts";
import type { TaskOutcome } from "./workers/pool.ts";

/** The functions that `offload` may be given. */
const TASKS: readonly ((...input: never) => unknown)[] = [
  findDefinitions,
  findFluxExclusions,
  findInlineValues,
  findScalars,
  haveSameShape,
  isHelmValuesText,
  lineOfEdit,
  listDocuments,
  listEdits,
  parseFile,
  parseIndex,
  parseSourceText,
  parseTextValues,
  parseValues,
  planAdoption,
  withResource,
  readCanonical,
  readDecrypted,
  readEncrypted,
  readHelmValues,
  readSettings,
  withPlaceholders,
  resolveFromStates,
  selectFromTexts,
];

export function run({ name, input }: { name: string; input: never }): TaskOutcome<unknown> {
  const task = TASKS.find((each) => each.name === name);
  invariant(task !== undefined, `${name} is not listed in worker.ts`);
  try {
    return { result: task(...input) };
  } catch (error) {
    if (error instanceof RenderError) return { problem: error.problem };
    throw error;
  }
}
