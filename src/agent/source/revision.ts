import { describeSourcePath, type StackConfig } from "../../core/config/agent-config.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import type { StoredRevision } from "../revisions/restoration.ts";
import type { CheckOutResult, Checkout } from "./checkout.ts";
import type { Inputs } from "./input-history.ts";
import type { RenderedInputs } from "./inputs.ts";

/** A valid checkout that can be activated. */
export interface LoadedRevision extends RenderedInputs, Pick<RevisionEntry, "commit" | "location"> {
  /** With the commit message, which may confirm deletes above the prune limit. */
  readonly checkout: Checkout & { readonly message: string };
  /** The secret values that went into the checkout. */
  readonly secrets: readonly string[];
  /** Set if the revision was read from the store instead of being rendered. */
  readonly stored?: StoredRevision<Inputs> | undefined;
  /** Set if the commit could not be read, and this is what the child ran when its parent was at it. */
  readonly isSubstitute?: true;
}

export type LoadResult =
  { readonly ok: true; readonly value: LoadedRevision } | Extract<CheckOutResult, { ok: false }>;

/** Where a render of the stack reads and writes with its present settings. */
export function locationOf(config: StackConfig): LoadedRevision["location"] {
  return { namespace: config.namespace, path: describeSourcePath(config) };
}
