import type { Digest } from "../../../core/model/base/digest.ts";
import type { LookupPort, Release } from "../../../ports/renderer.ts";
import type { ReleaseRevision } from "../../source/release/release.ts";

/**
 * The Helm release as previews render it. `lookup` finds nothing, because the author of a pull
 * request could print whatever it returns.
 */
export class PreviewRelease {
  readonly #active: ReleaseRevision | undefined;
  readonly #digest: Digest;
  #hasLookups = false;
  readonly #lookups: LookupPort = {
    id: "preview",
    read: async () => {
      this.#hasLookups = true;
      return [];
    },
    isOwn: () => false,
  };

  constructor(active: ReleaseRevision | undefined, digest: Digest) {
    this.#active = active;
    this.#digest = digest;
  }

  /** Whether any render has called `lookup`. */
  get hasLookups(): boolean {
    return this.#hasLookups;
  }

  /** The Helm revision a sync would render: the active one unless the charts or values changed. */
  readonly next = async (chartsKey: string): Promise<Release> => {
    const active = this.#active;
    const counter = active?.counter;
    if (active?.key !== this.#digest(chartsKey)) {
      return { revision: (active?.revision ?? 0) + 1, counter, lookups: this.#lookups };
    }
    return { revision: active.revision, counter, lookups: active.lookups && this.#lookups };
  };

  /** Renders a first install, for charts that refuse to upgrade when they cannot look up their passwords. */
  readonly install = async (): Promise<Release> => ({
    revision: 1,
    counter: this.#active?.counter,
    lookups: this.#lookups,
  });
}
