import { dirname, isAbsolute, relative } from "node:path";
import { isRemoteUrl } from "../../../../../core/config/git/address.ts";
import { withoutUnset } from "../../../../../core/config/values/settings.ts";
import type { StackDraft } from "../../../../../core/init/draft.ts";
import type { ImportResult } from "../../../../../core/init/import.ts";
import type { Manifest } from "../../../../../core/manifests/manifest.ts";
import { type JsonObject, objectAt } from "../../../../../core/model/object/json.ts";
import type { SourceArgument } from "../../../../../ports/source-locator.ts";
import type { AdHocStack } from "../../../../context/ad-hoc-stack.ts";
import type { Validation } from "../../../validate/command.ts";
import type { Question } from "./questions.ts";

/** The stacks to write to the configuration file, and the kubeconfig context that they use. */
export interface Draft extends ImportResult {
  readonly context: string | undefined;
  /** The keys of `cluster`, if they are not just those of the options. */
  readonly cluster?: JsonObject;
  /** The entries of `children.roots`, as `Kind/namespace/name`. */
  readonly roots?: readonly string[];
  /** The manifests in Git of what the stack has copies of. */
  readonly originals?: readonly Manifest[];
  readonly questions?: readonly Question[];
  /** Set for a repository of Flux or Argo CD. */
  readonly validation?: Validation | undefined;
}

/** Makes the stack's paths relative to the folder of the configuration file. */
export function toStackDraft(
  { located, settings, argocd, notes = [] }: AdHocStack & Partial<StackDraft>,
  command: { readonly config: string; readonly source: SourceArgument },
): StackDraft {
  const folder = dirname(command.config);
  const url = isRemoteUrl(located.url) ? located.url : relative(folder, located.url) || ".";
  const [sshKeyFile, knownHostsFile, caFile] = [
    command.source.sshKeyFile,
    command.source.knownHostsFile,
    command.source.caFile,
  ].map((path) => (path === undefined || isAbsolute(path) ? path : relative(folder, path)));
  const source = withoutUnset({
    ...objectAt(settings, "source"),
    url,
    sshKeyFile,
    knownHostsFile,
    caFile,
  });
  return { settings: { ...settings, source }, argocd, notes };
}
