import { type Digests, withDigest } from "../../core/manifests/inputs/render-digest.ts";
import { SecretValues } from "../../core/manifests/inputs/secret-values.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import type { Checkout } from "../../core/revisions/checkout.ts";
import { decodeDeclarations, decodeDetails, parseAuthentic } from "../../core/revisions/codec.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { type BuildOptions, maskGraph, rebuildGraph } from "../source/render/desired-state.ts";

/** A render's result with everything that it was made from. The store does not look into `Inputs`. */
export interface StoredRevision<Inputs>
  extends Pick<RevisionEntry, "commit" | "inputsId" | "renderDigest" | "location" | "content"> {
  readonly checkout: Checkout & { readonly message: string };
  readonly inputs: Inputs;
  /** The downloads among the inputs. They are needed only to store the revision. */
  readonly downloads?: Pick<HelmSettings, "chart" | "unpinned">;
  /** The values that must be masked in all output. */
  readonly secrets: readonly string[];
}

/** The options of a checkout that also apply to a stored one. */
export interface RestoreOptions extends BuildOptions {
  readonly digests?: ((needsKey: boolean) => Promise<Digests>) | undefined;
  readonly onSecrets?: (secrets: readonly string[]) => void;
}

export function encodeInputs({ inputs, secrets }: StoredRevision<unknown>): string {
  return JSON.stringify({ inputs, secrets });
}

/** Rebuilds a revision as a render would have returned it. */
export async function restoreRevision<Inputs>(
  entry: RevisionEntry,
  stored: {
    readonly manifests: readonly Manifest[];
    readonly readPart: (id: string) => Promise<string>;
  },
  options: RestoreOptions,
): Promise<StoredRevision<Inputs>> {
  const { commit, message, inputsId, renderDigest, location, content, parts } = entry;
  const details = decodeDetails(await stored.readPart(parts.details));
  const declarations = decodeDeclarations(await stored.readPart(parts.declarations));
  const { inputs, secrets } = parseAuthentic<Pick<StoredRevision<Inputs>, "inputs" | "secrets">>(
    await stored.readPart(parts.inputs),
  );
  options.onSecrets?.(secrets);
  const graph = maskGraph(await rebuildGraph(stored.manifests, options), new SecretValues(secrets));
  const manifests = await withCurrentDigests(stored.manifests, options);
  const desired = { ...details.desired, revision: commit, manifests, graph };
  const checkout = { ...details, desired, message, ...(declarations && { declarations }) };
  return { commit, checkout, inputs, inputsId, secrets, renderDigest, location, content };
}

/** The parts of a revision that the removal of its stack needs. */
export interface LastRevision {
  readonly manifests: readonly Manifest[];
  readonly deleteHooks: readonly Manifest[];
  readonly secrets: readonly string[];
}

export async function readLastRevision(
  entry: RevisionEntry,
  manifests: readonly Manifest[],
  readPart: (id: string) => Promise<string>,
): Promise<LastRevision> {
  const { deleteHooks = [] } = decodeDetails(await readPart(entry.parts.details)).desired;
  return { manifests, deleteHooks, secrets: await readStoredSecrets(entry, readPart) };
}

export async function readStoredSecrets(
  { parts }: RevisionEntry,
  readPart: (id: string) => Promise<string>,
): Promise<readonly string[]> {
  return parseAuthentic<Pick<LastRevision, "secrets">>(await readPart(parts.inputs)).secrets;
}

/** Digests the secret objects again if the stack's digest key has changed since they were stored. */
async function withCurrentDigests(
  manifests: readonly Manifest[],
  options: RestoreOptions,
): Promise<readonly Manifest[]> {
  const sample = manifests.find(({ rendering }) => rendering?.isSensitive === true);
  const digests = sample && (await options.digests?.(true));
  if (!sample || !digests || withDigest(sample, digests).digest === sample.digest) return manifests;
  return manifests.map((each) => withDigest(each, digests));
}
