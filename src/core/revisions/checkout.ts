import type { Declarations } from "../children/declarations/declarations.ts";
import type { Footprint } from "../manifests/files/footprint.ts";
import type { SkippedInput, Warning } from "../manifests/manifest.ts";
import type { ApiUse } from "../manifests/render/api-use.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { DesiredState } from "./desired-state.ts";

/** The result of a valid render. */
export interface Checkout {
  readonly desired: DesiredState;
  readonly warnings: readonly Warning[];
  /** Files from which no Kubernetes object could be read, sorted by path. */
  readonly skippedInputs: readonly SkippedInput[];
  /** Kinds whose scope is unknown. They were assumed to be namespaced. */
  readonly unknownKinds: readonly Pick<ObjectId, "group" | "kind">[];
  /** The child stacks that the commit declares. */
  readonly declarations?: Declarations;
  /** The repository paths that the checkout read. If absent, any commit may change the checkout. */
  readonly footprint?: Footprint;
  /** The APIs that its builds depend on. If absent, any API may change the checkout. */
  readonly apiUses?: readonly ApiUse[];
}
