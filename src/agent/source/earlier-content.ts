import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { EarlierContent } from "../changes/tracker.ts";
import type { StackInputs } from "./inputs.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import type { RevisionLoader } from "./revision-loader.ts";

interface Deps {
  readonly inputs: Pick<StackInputs, "current" | "find">;
  readonly loader: Pick<RevisionLoader, "readStored">;
  readonly renderer: Pick<ReleaseRenderer, "checkOutToCompare">;
}

/** Gives the log of changes what a stack was at an earlier commit. */
export function openEarlierContent({ inputs, loader, renderer }: Deps): EarlierContent {
  return {
    readStored: async (at) => (await loader.readStored(at))?.checkout,
    async render(at) {
      const options = at.inputs === undefined ? inputs.current : await inputs.find(at.inputs);
      const render = options && renderer.checkOutToCompare(at.commit, options);
      const result = await render?.catch(tolerate(SourceError));
      if (result?.ok === true) return result.value;
      return result?.retryAtMs === undefined ? result : undefined;
    },
  };
}
